package scaling

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// To make a new recording instead of replaying the existing one, set these to the address of an API server without
// controllers, and to an administrator's token. The namespace bank must not exist there.
const (
	recordFrom  = "NETBANK_KUBERNETES"
	recordAdmin = "NETBANK_KUBERNETES_ADMIN_TOKEN"
	recording   = "testdata/kubernetes-1.34.2.json"
)

// exchange is one recorded request with its answer.
type exchange struct {
	Call   string          `json:"call"`
	Type   string          `json:"type,omitempty"`
	Body   json.RawMessage `json:"body,omitempty"`
	Status int             `json:"status"`
	Answer json.RawMessage `json:"answer"`
}

// stage is an API server: either a real one, from which a recording is made, or the recording.
type stage struct {
	t     *testing.T
	real  http.RoundTripper // nil: replay the recording
	url   string
	token string
	all   []exchange
	next  int
	// between is called once, before the next PATCH is sent, to simulate a simultaneous change by somebody else.
	between func()
}

func newStage(t *testing.T) (*stage, *Kubernetes) {
	t.Helper()
	s := &stage{t: t, url: os.Getenv(recordFrom), token: os.Getenv(recordAdmin)}
	dir, token := t.TempDir(), "recorded"
	address := s.url
	if s.url == "" {
		text, err := os.ReadFile(recording)
		must(t, err)
		must(t, json.Unmarshal(text, &s.all))
		address = "https://api.example:6443"
	} else {
		// The provider's own verification of the server has another test.
		s.real = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
		token = s.build()
	}
	stranger := httptest.NewTLSServer(nil)
	defer stranger.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: stranger.Certificate().Raw})
	for name, text := range map[string]string{"token": token, "namespace": "bank", "ca.crt": string(ca)} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	k, err := NewKubernetes(KubernetesConfig{Target: Target{"deployments", "netbank-worker"}, Server: address, Dir: dir})
	must(t, err)
	k.api.HTTP.Transport = s
	return s, k
}

// RoundTrip implements http.RoundTripper.
func (s *stage) RoundTrip(r *http.Request) (*http.Response, error) {
	if f := s.between; f != nil && r.Method == http.MethodPatch {
		s.between = nil
		f()
	}
	if r.Method == http.MethodGet && r.URL.Path == workersURL { // not in the recording, whose role does not allow it
		return answered(&exchange{Status: http.StatusForbidden}), nil
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	now := exchange{Call: r.Method + " " + r.URL.Path, Type: r.Header.Get("Content-Type"), Body: body}
	if s.real == nil {
		return s.play(now)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	resp, err := s.real.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if now.Answer, err = io.ReadAll(resp.Body); err != nil {
		return nil, err
	}
	now.Status = resp.StatusCode
	s.all = append(s.all, now)
	return answered(&now), nil
}

func (s *stage) play(now exchange) (*http.Response, error) {
	if s.next == len(s.all) {
		return nil, fmt.Errorf("%s: the recording has no more calls", now.Call)
	}
	then := s.all[s.next]
	s.next++
	var body bytes.Buffer
	if len(then.Body) > 0 {
		if err := json.Compact(&body, then.Body); err != nil {
			return nil, err
		}
	}
	if now.Call != then.Call || now.Type != then.Type || !bytes.Equal(now.Body, body.Bytes()) {
		return nil, fmt.Errorf("call %d is %s %s %s, but %s %s %s was recorded", s.next, now.Call, now.Type, now.Body, then.Call, then.Type, &body)
	}
	return answered(&then), nil
}

func answered(e *exchange) *http.Response {
	return &http.Response{StatusCode: e.Status, Header: http.Header{}, Body: io.NopCloser(bytes.NewReader(e.Answer))}
}

// admin makes a request as the administrator, which the provider does not see. It returns the server's answer.
func (s *stage) admin(method, path, kind, body string) []byte {
	s.t.Helper()
	if s.real == nil {
		return nil
	}
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.url+path, strings.NewReader(body))
	must(s.t, err)
	r.Header.Set("Authorization", "Bearer "+s.token)
	r.Header.Set("Content-Type", kind)
	resp, err := s.real.RoundTrip(r)
	must(s.t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(s.t, err)
	if resp.StatusCode/100 != 2 {
		s.t.Fatalf("%s %s: %d %s", method, path, resp.StatusCode, text)
	}
	if strings.HasPrefix(path, rolesURL) {
		time.Sleep(time.Second) // the server's authorizer learns of new roles with a delay
	}
	return text
}

const (
	asJSON     = "application/json"
	workersURL = "/apis/apps/v1/namespaces/bank/deployments/netbank-worker"
	rolesURL   = "/apis/rbac.authorization.k8s.io/v1/namespaces/bank/"
)

// role returns the role of the coordinators' account, with the given verbs on the scale.
func role(verbs string) string {
	return `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"Role","metadata":{"name":"netbank-scaler"},"rules":[
		{"apiGroups":["apps"],"resources":["deployments/scale"],"resourceNames":["netbank-worker"],"verbs":[` + verbs + `]},
		{"apiGroups":["autoscaling"],"resources":["horizontalpodautoscalers"],"verbs":["list"]}]}`
}

// build creates the namespace with everything that a netbank cluster has there. It returns a token of the coordinators'
// account.
func (s *stage) build() string {
	s.admin(http.MethodPost, "/api/v1/namespaces", asJSON, `{"metadata":{"name":"bank"}}`)
	s.admin(http.MethodPost, "/api/v1/namespaces/bank/serviceaccounts", asJSON, `{"metadata":{"name":"netbank"}}`)
	s.admin(http.MethodPost, "/apis/apps/v1/namespaces/bank/deployments", asJSON, `{"metadata":{"name":"netbank-worker"},"spec":{"replicas":2,
		"selector":{"matchLabels":{"app":"netbank-worker"}},"template":{"metadata":{"labels":{"app":"netbank-worker"}},"spec":{"containers":[{"name":"netbank","image":"netbank"}]}}}}`)
	s.admin(http.MethodPost, rolesURL+"roles", asJSON, role(`"get","patch"`))
	s.admin(http.MethodPost, rolesURL+"rolebindings", asJSON, `{"metadata":{"name":"netbank-scaler"},"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"Role","name":"netbank-scaler"},
		"subjects":[{"kind":"ServiceAccount","name":"netbank","namespace":"bank"}]}`)
	var made struct {
		Status struct {
			Token string `json:"token"`
		} `json:"status"`
	}
	must(s.t, json.Unmarshal(s.admin(http.MethodPost, "/api/v1/namespaces/bank/serviceaccounts/netbank/token", asJSON, `{"spec":{}}`), &made))
	return made.Status.Token
}

// keep saves the recording.
func (s *stage) keep() {
	if s.real == nil {
		if s.next < len(s.all) {
			s.t.Errorf("%d recorded calls were not made", len(s.all)-s.next)
		}
		return
	}
	text, err := json.MarshalIndent(s.all, "", " ")
	must(s.t, err)
	must(s.t, os.WriteFile(recording, append(text, '\n'), 0o644))
}

// These are real answers of kube-apiserver 1.34.2 to this provider, with RBAC enabled and a service account that has
// only the permissions that it must have.
func TestRecordedAnswersOfARealKubernetes(t *testing.T) {
	s, k := newStage(t)
	standsAt := func(want int) {
		t.Helper()
		if now, err := k.Status(t.Context()); err != nil || now.Wanted != want {
			t.Fatalf("%+v, %v; want %d", now, err, want)
		}
	}
	standsAt(2)
	must(t, k.Scale(t.Context(), order(5, 1)))
	standsAt(5)
	must(t, k.Scale(t.Context(), order(5, 1)))

	// Somebody else changes the Deployment between the GET and the PATCH. The server refuses the PATCH, and the
	// provider tries again.
	s.between = func() {
		s.admin(http.MethodPatch, workersURL, "application/merge-patch+json", `{"metadata":{"annotations":{"who":"else"}}}`)
	}
	must(t, k.Scale(t.Context(), order(3, 2)))
	standsAt(3)

	s.admin(http.MethodPost, "/apis/autoscaling/v2/namespaces/bank/horizontalpodautoscalers", asJSON, `{"metadata":{"name":"evening"},"spec":{"minReplicas":2,"maxReplicas":9,
		"scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"netbank-worker"}}}`)
	faulty(t, k.Scale(t.Context(), order(4, 3)), "is controlled by the autoscaler evening", "minReplicas")
	s.admin(http.MethodDelete, "/apis/autoscaling/v2/namespaces/bank/horizontalpodautoscalers/evening", asJSON, "")

	s.admin(http.MethodPut, rolesURL+"roles/netbank-scaler", asJSON, role(`"get"`))
	faulty(t, k.Scale(t.Context(), order(4, 3)), "may not patch deployments/scale", "a Role with verb patch on deployments/scale")
	s.admin(http.MethodPut, rolesURL+"roles/netbank-scaler", asJSON, role(`"patch"`))
	_, err := k.Status(t.Context())
	faulty(t, err, "may not get deployments/scale", "a Role with verb get on deployments/scale")
	s.admin(http.MethodPut, rolesURL+"roles/netbank-scaler", asJSON, role(`"get","patch"`))

	s.admin(http.MethodDelete, workersURL, asJSON, "")
	faulty(t, k.Scale(t.Context(), order(4, 3)), "there is no deployments/netbank-worker", "--scale-kubernetes")

	must(t, os.WriteFile(filepath.Join(k.api.Dir, "token"), []byte("of yesterday"), 0o600))
	faulty(t, k.Scale(t.Context(), order(4, 3)), "does not know the service account", "token is mounted")
	s.keep()
}
