package scaling

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"netbank/cluster/phrase"
	"netbank/internal/dialer"
	"netbank/internal/secretfile"
)

// Bounds of the Kubernetes provider.
const (
	// KubernetesAnswerMax is the greatest size of an answer from the API server. A namespace may have many autoscalers.
	KubernetesAnswerMax = 4 << 20
	// KubernetesConflictsMax is how often a change is attempted if others change the target at the same time.
	KubernetesConflictsMax = 3
	kubernetesDialTimeout  = 5 * time.Second
)

// Where a pod finds its service account.
const (
	ServiceAccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"
	accountToken      = "token"
	accountCA         = "ca.crt"
	accountNamespace  = "namespace"
)

// Kubernetes runs workers as the replicas of a Deployment or StatefulSet, through its scale subresource, with one GET
// and one PATCH. The PATCH contains the resource's version, so if two leaders act at the same time, one is refused. A
// target that belongs to a HorizontalPodAutoscaler is not changed.
//
// In the target's namespace, the service account needs get and patch on deployments/scale (or statefulsets/scale), and
// list on horizontalpodautoscalers. With get on deployments (or statefulsets) it sees which pods are ready, and with list
// on pods why the others are not.
type Kubernetes struct {
	target    Target
	namespace string
	server    *url.URL
	dir       string
	client    *http.Client
}

var _ Provider = (*Kubernetes)(nil)

// Target is the resource that is scaled.
type Target struct {
	Resource string // deployments or statefulsets
	Name     string
}

func (t Target) String() string { return t.Resource + "/" + t.Name }

// kind returns the kind of the target, as used by autoscalers.
func (t Target) kind() string {
	if t.Resource == "statefulsets" {
		return "StatefulSet"
	}
	return "Deployment"
}

// kubernetesName matches a name in Kubernetes: RFC 1123, as the API checks it.
var kubernetesName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$`)

// ParseTarget parses deployments/NAME or statefulsets/NAME.
func ParseTarget(text string) (Target, error) {
	resource, name, ok := strings.Cut(text, "/")
	if !ok || resource != "deployments" && resource != "statefulsets" || !kubernetesName.MatchString(name) {
		return Target{}, fmt.Errorf("scaling: %.80q cannot be scaled; write deployments/NAME or statefulsets/NAME", text)
	}
	return Target{resource, name}, nil
}

// KubernetesConfig says how to reach the API server. Empty fields take the values that a pod has.
type KubernetesConfig struct {
	Target    Target
	Namespace string // empty: that of the service account
	Server    string // https://HOST:PORT; empty: from KUBERNETES_SERVICE_HOST and _PORT
	Dir       string // contains token, ca.crt and namespace; empty: ServiceAccountDir
}

// NewKubernetes creates the provider. It does not contact the API server yet.
func NewKubernetes(c KubernetesConfig) (*Kubernetes, error) {
	if c.Dir == "" {
		c.Dir = ServiceAccountDir
	}
	if c.Server == "" {
		host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
		if host == "" || port == "" {
			return nil, errors.New("scaling: the API server is not known, because this is not a pod (KUBERNETES_SERVICE_HOST is not set); give --scale-server https://HOST:PORT")
		}
		c.Server = "https://" + net.JoinHostPort(host, port)
	}
	server, err := url.Parse(c.Server)
	if err != nil || server.Scheme != "https" || server.Host == "" || strings.Trim(server.Path, "/") != "" || server.RawQuery != "" || server.User != nil {
		return nil, fmt.Errorf("scaling: the API server is %.200q; write https://HOST:PORT", c.Server)
	}
	if c.Namespace == "" {
		text, err := os.ReadFile(filepath.Join(c.Dir, accountNamespace))
		if err != nil {
			return nil, fmt.Errorf("scaling: the namespace is not known; give --scale-namespace: %w", err)
		}
		c.Namespace = strings.TrimSpace(string(text))
	}
	if !kubernetesName.MatchString(c.Namespace) {
		return nil, fmt.Errorf("scaling: the namespace is %.80q; it can have only lower-case letters, digits and dashes", c.Namespace)
	}
	text, err := os.ReadFile(filepath.Join(c.Dir, accountCA))
	if err != nil {
		return nil, fmt.Errorf("scaling: the certificate authority of the API server: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("scaling: %s contains no certificate in PEM form", filepath.Join(c.Dir, accountCA))
	}
	return &Kubernetes{
		target: c.Target, namespace: c.Namespace, server: server, dir: c.Dir,
		client: &http.Client{
			// Following a redirect would send the token to another server.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
			Transport: &http.Transport{
				DialContext:         (&dialer.Dialer{Net: net.Dialer{Timeout: kubernetesDialTimeout}}).DialContext,
				TLSClientConfig:     &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12},
				TLSHandshakeTimeout: kubernetesDialTimeout, MaxIdleConnsPerHost: 1, IdleConnTimeout: time.Minute,
			},
		},
	}, nil
}

// Name implements Provider.
func (*Kubernetes) Name() string { return "kubernetes" }

// scale is the part of the resource autoscaling/v1 Scale that is needed here.
type scale struct {
	Metadata struct {
		ResourceVersion string `json:"resourceVersion"`
	} `json:"metadata"`
	Spec struct {
		Replicas int `json:"replicas"`
	} `json:"spec"`
	Status struct {
		Replicas int `json:"replicas"`
	} `json:"status"`
}

// Scale implements Provider.
func (k *Kubernetes) Scale(ctx context.Context, o Order) error {
	if err := o.check(); err != nil {
		return err
	}
	if err := k.unowned(ctx); err != nil {
		return err
	}
	for tries := 1; ; tries++ {
		now, err := k.get(ctx)
		if err != nil || now.Spec.Replicas == o.Workers {
			return err
		}
		var next scale
		next.Metadata.ResourceVersion, next.Spec.Replicas = now.Metadata.ResourceVersion, o.Workers
		err = k.patch(ctx, &next)
		var refused *statusError
		if errors.As(err, &refused) && refused.code == http.StatusConflict && tries < KubernetesConflictsMax && o.holds() {
			continue
		}
		return err
	}
}

// Free implements Ownable. An autoscaler may control the target.
func (k *Kubernetes) Free(ctx context.Context) error { return k.unowned(ctx) }

// unowned returns a fault if an autoscaler controls the target, because it would undo any change within seconds.
func (k *Kubernetes) unowned(ctx context.Context) error {
	var all struct {
		Items []struct {
			Metadata struct {
				Name string `json:"name"`
			} `json:"metadata"`
			Spec struct {
				Target struct {
					Kind string `json:"kind"`
					Name string `json:"name"`
				} `json:"scaleTargetRef"`
				Min *int `json:"minReplicas"`
				Max int  `json:"maxReplicas"`
			} `json:"spec"`
		} `json:"items"`
	}
	if err := k.call(ctx, http.MethodGet, "/apis/autoscaling/v2/namespaces/"+k.namespace+"/horizontalpodautoscalers", "", nil, &all); err != nil {
		return err
	}
	for _, a := range all.Items {
		if a.Spec.Target.Kind == k.target.kind() && a.Spec.Target.Name == k.target.Name {
			patch := fmt.Sprintf(`kubectl -n %s patch hpa %s --type merge -p '{"spec":{"minReplicas":N}}'`, k.namespace, a.Metadata.Name)
			return fault(nil, phrase.New("scaling.kubernetes.owned", "target", k.target, "name", fmt.Sprintf("%.100s", a.Metadata.Name)),
				phrase.New("scaling.do.raise-minimum", "command", patch))
		}
	}
	return nil
}

func (k *Kubernetes) path() string {
	return "/apis/apps/v1/namespaces/" + k.namespace + "/" + k.target.Resource + "/" + k.target.Name
}

func (k *Kubernetes) get(ctx context.Context) (s scale, err error) {
	return s, k.call(ctx, http.MethodGet, k.path()+"/scale", "", nil, &s)
}

func (k *Kubernetes) patch(ctx context.Context, next *scale) error {
	body := map[string]any{
		"metadata": map[string]any{"resourceVersion": next.Metadata.ResourceVersion},
		"spec":     map[string]any{"replicas": next.Spec.Replicas},
	}
	text, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("scaling: %w", err)
	}
	var done scale
	if err := k.call(ctx, http.MethodPatch, k.path()+"/scale", "application/merge-patch+json", text, &done); err != nil {
		return err
	}
	if done.Spec.Replicas != next.Spec.Replicas {
		return fault(nil, phrase.New("scaling.kubernetes.other-replicas", "n", done.Spec.Replicas, "wanted", next.Spec.Replicas),
			phrase.New("scaling.do.find-webhook"))
	}
	return nil
}

// statusError is an unsuccessful answer.
type statusError struct {
	code int
	said string // the server's message
}

func (e *statusError) Error() string { return fmt.Sprintf("%d: %s", e.code, e.said) }

// call makes one request. It reads the token each time, because kubelet replaces it about every hour.
func (k *Kubernetes) call(ctx context.Context, method, path, kind string, body []byte, into any) error {
	token, err := secretfile.Text(filepath.Join(k.dir, accountToken))
	if err != nil {
		return fault(err, phrase.New("scaling.kubernetes.token", "error", err), phrase.New("scaling.do.mount-token"))
	}
	req, err := http.NewRequestWithContext(ctx, method, k.server.String()+path, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("scaling: %w", err)
	}
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	req.Header.Set("Accept", "application/json")
	if kind != "" {
		req.Header.Set("Content-Type", kind)
	}
	resp, err := k.client.Do(req)
	var untrusted *tls.CertificateVerificationError
	switch {
	case errors.As(err, &untrusted):
		return fault(err, phrase.New("scaling.kubernetes.certificate", "error", untrusted), phrase.New("scaling.do.check-authority"))
	case err != nil:
		return passing(err, phrase.New("scaling.kubernetes.silent", "error", err))
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, KubernetesAnswerMax+1))
	switch {
	case err != nil:
		return passing(err, phrase.New("scaling.kubernetes.broke-off", "error", err))
	case len(text) > KubernetesAnswerMax:
		return fault(nil, phrase.New("scaling.kubernetes.too-long", "max", KubernetesAnswerMax), phrase.New("scaling.do.own-namespace"))
	case resp.StatusCode != http.StatusOK:
		return k.refusal(method, path, &statusError{resp.StatusCode, messageOf(text)})
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fault(err, phrase.New("scaling.kubernetes.unreadable", "error", err), phrase.New("scaling.do.check-address"))
	}
	return nil
}

// messageOf returns the message in a Kubernetes Status.
func messageOf(text []byte) string {
	var status struct {
		Message string `json:"message"`
	}
	if json.Unmarshal(text, &status) != nil || status.Message == "" {
		return lastLine(text)
	}
	return lastLine([]byte(status.Message))
}

func (k *Kubernetes) refusal(method, path string, e *statusError) error {
	resource := k.target.Resource + "/scale"
	verb := "patch"
	if method == http.MethodGet {
		verb = "get"
	}
	if strings.HasSuffix(path, "horizontalpodautoscalers") {
		resource, verb = "horizontalpodautoscalers", "list"
	} else if strings.Contains(path, "/pods?") {
		resource, verb = "pods", "list"
	}
	switch e.code {
	case http.StatusUnauthorized:
		return fault(e, phrase.New("scaling.kubernetes.unauthorized", "said", e.said), phrase.New("scaling.do.check-token"))
	case http.StatusForbidden:
		return fault(e, phrase.New("scaling.kubernetes.forbidden", "verb", verb, "resource", resource, "said", e.said),
			phrase.New("scaling.do.grant", "namespace", k.namespace, "verb", verb, "resource", resource))
	case http.StatusNotFound:
		return fault(e, phrase.New("scaling.kubernetes.not-found", "target", k.target, "namespace", k.namespace, "said", e.said),
			phrase.New("scaling.do.check-flags"))
	case http.StatusConflict:
		return fault(e, phrase.New("scaling.kubernetes.conflict", "target", k.target, "said", e.said), phrase.New("scaling.do.find-other"))
	}
	what := phrase.New("scaling.kubernetes.answered", "code", e.code, "said", e.said)
	if e.code == http.StatusTooManyRequests || e.code >= http.StatusInternalServerError {
		return passing(e, what)
	}
	return fault(e, what, phrase.New("scaling.do.check-server"))
}
