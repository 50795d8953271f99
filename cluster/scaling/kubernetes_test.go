package scaling

import (
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const podsURL = "/api/v1/namespaces/bank/pods"

// apiServer simulates the part of Kubernetes that is needed to scale one Deployment, including the checks of a real
// server.
type apiServer struct {
	sync.Mutex
	token     string
	version   int
	replicas  int
	running   int
	pending   int    // pods that are not ready
	condition string // JSON items
	pods      string // JSON items
	hpa       string // JSON items
	conflicts int    // number of PATCHes that conflict with another change
	forbidden string // a verb and a resource
	status    int    // status code of every answer; 0: normal answers
	calls     []string
}

func (a *apiServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.Lock()
	defer a.Unlock()
	a.calls = append(a.calls, r.Method+" "+r.URL.Path)
	fail := func(code int, message string) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		_ = json.NewEncoder(w).Encode(map[string]any{"kind": "Status", "apiVersion": "v1", "status": "Failure", "message": message, "code": code})
	}
	const (
		scalePath = "/apis/apps/v1/namespaces/bank/deployments/netbank-worker/scale"
		hpaPath   = "/apis/autoscaling/v2/namespaces/bank/horizontalpodautoscalers"
	)
	switch {
	case a.status != 0:
		fail(a.status, "as the test wants it")
	case r.Header.Get("Authorization") != "Bearer "+a.token:
		fail(http.StatusUnauthorized, "Unauthorized")
	case a.forbidden == r.Method+" "+r.URL.Path:
		fail(http.StatusForbidden, `"netbank" cannot do that`)
	case r.Method == http.MethodGet && r.URL.Path == hpaPath:
		fmt.Fprintf(w, `{"kind":"HorizontalPodAutoscalerList","apiVersion":"autoscaling/v2","items":[%s]}`, a.hpa)
	case r.Method == http.MethodGet && r.URL.Path == workersURL:
		fmt.Fprintf(w, `{"kind":"Deployment","spec":{"replicas":%d,"selector":{"matchLabels":{"role":"worker","app":"netbank"}}},"status":{"replicas":%d,"readyReplicas":%d,"conditions":[%s]}}`,
			a.replicas, a.running, a.running-a.pending, a.condition)
	case r.Method == http.MethodGet && r.URL.Path == podsURL && r.FormValue("labelSelector") == "app=netbank,role=worker":
		fmt.Fprintf(w, `{"kind":"PodList","items":[%s]}`, a.pods)
	case r.Method == http.MethodGet && r.URL.Path == scalePath:
		a.answer(w)
	case r.Method == http.MethodPatch && r.URL.Path == scalePath:
		if got := r.Header.Get("Content-Type"); got != "application/merge-patch+json" {
			fail(http.StatusUnsupportedMediaType, "the patch is "+got)
			return
		}
		text, _ := io.ReadAll(r.Body)
		var patch struct {
			Metadata struct{ ResourceVersion string }
			Spec     struct{ Replicas *int }
		}
		if err := json.Unmarshal(text, &patch); err != nil || patch.Spec.Replicas == nil {
			fail(http.StatusUnprocessableEntity, "the patch is "+string(text))
			return
		}
		if a.conflicts > 0 {
			a.conflicts--
			a.version++
		}
		if patch.Metadata.ResourceVersion != strconv.Itoa(a.version) {
			fail(http.StatusConflict, "the object has been modified; please apply your changes to the latest version and try again")
			return
		}
		a.replicas = *patch.Spec.Replicas
		a.version++
		a.answer(w)
	default:
		fail(http.StatusNotFound, "the server could not find the requested resource")
	}
}

func (a *apiServer) answer(w io.Writer) {
	fmt.Fprintf(w, `{"kind":"Scale","apiVersion":"autoscaling/v1","metadata":{"name":"netbank-worker","namespace":"bank","resourceVersion":"%d"},"spec":{"replicas":%d},"status":{"replicas":%d,"selector":"app=netbank"}}`,
		a.version, a.replicas, a.running)
}

func (a *apiServer) said() []string {
	a.Lock()
	defer a.Unlock()
	return slices.Clone(a.calls)
}

// kubernetes returns a provider with its server, and the directory of its service account.
func kubernetes(t *testing.T) (*Kubernetes, *apiServer, string) {
	t.Helper()
	a := &apiServer{token: "first", version: 7, replicas: 2, running: 2}
	server := httptest.NewTLSServer(a)
	t.Cleanup(server.Close)
	dir := t.TempDir()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	for name, text := range map[string]string{"token": "first\n", "namespace": "bank", "ca.crt": string(ca)} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	k, err := NewKubernetes(KubernetesConfig{Target: Target{"deployments", "netbank-worker"}, Server: server.URL, Dir: dir})
	must(t, err)
	t.Cleanup(k.api.HTTP.CloseIdleConnections)
	return k, a, dir
}

func TestDeploymentIsScaledThroughItsSubresource(t *testing.T) {
	k, a, _ := kubernetes(t)
	s, err := k.Status(t.Context())
	if err != nil || s.Wanted != 2 || s.Running != 2 {
		t.Fatalf("%+v, %v", s, err)
	}
	must(t, k.Scale(t.Context(), order(5, 1)))
	if a.replicas != 5 {
		t.Errorf("%d replicas", a.replicas)
	}
	const scale = "/apis/apps/v1/namespaces/bank/deployments/netbank-worker/scale"
	want := []string{"GET " + workersURL, "GET /apis/autoscaling/v2/namespaces/bank/horizontalpodautoscalers", "GET " + scale, "PATCH " + scale}
	if got := a.said(); !slices.Equal(got, want) {
		t.Errorf("the calls were %q, want %q", got, want)
	}
	must(t, k.Scale(t.Context(), order(5, 1)))
	if got := a.said(); got[len(got)-1] != "GET "+scale {
		t.Errorf("the repeated order changed something: %q", got)
	}
	a.replicas, a.running = 2, 5
	if s, err = k.Status(t.Context()); err != nil || s.Wanted != 2 || s.Running != 2 || s.Leaving != 3 {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestOnlyReadyPodsRunAndTheDeploymentSaysWhyOthersDoNot(t *testing.T) {
	k, a, _ := kubernetes(t)
	f := func(pods, pending int, conditions string, running int, want string, stuck bool) {
		t.Helper()
		a.replicas, a.running, a.pending, a.condition = 3, pods, pending, conditions
		s, err := k.Status(t.Context())
		if err != nil || s.Wanted != 3 || s.Running != running || !strings.Contains(s.Condition, want) || (want == "") != (s.Condition == "") || (s.Stuck != nil) != stuck {
			t.Errorf("%+v, %v", s, err)
		}
		r, seen := NewReconciler(nil, k, nil), &Seen{Standing: s}
		if r.trackFailures(seen, Look, nil); strings.Contains(r.State().Remedy, "kubectl -n bank describe deployments/netbank-worker") != stuck {
			t.Errorf("%+v", r.State())
		}
	}
	const (
		unavailable = `{"type":"Available","status":"False","reason":"MinimumReplicasUnavailable","message":"Deployment does not have minimum availability."}`
		progressing = `{"type":"Progressing","status":"True","reason":"NewReplicaSetAvailable"}`
		late        = `{"type":"Progressing","status":"False","reason":"ProgressDeadlineExceeded","message":"timed out"}`
		quota       = `{"type":"ReplicaFailure","status":"True","reason":"FailedCreate","message":"pods is forbidden: exceeded quota: compute"}`
	)
	f(3, 0, late, 3, "", false)
	f(3, 1, progressing, 2, "2 of 3 pods of deployments/netbank-worker are ready", false)
	f(3, 3, progressing+","+unavailable, 0, "Available=False, MinimumReplicasUnavailable", false)
	f(3, 2, unavailable+","+late, 1, "ProgressDeadlineExceeded", true)
	f(1, 0, unavailable+","+quota, 1, "exceeded quota: compute", true)
	a.forbidden = "GET " + workersURL // the role of an earlier version
	f(3, 3, "", 3, "may not get deployments/netbank-worker", false)
}

func TestAPodSaysWhyItIsNotReady(t *testing.T) {
	k, a, _ := kubernetes(t)
	a.pending = 1
	f := func(want string, stuck bool, pods ...string) {
		t.Helper()
		a.pods = strings.Join(pods, ",")
		s, err := k.Status(t.Context())
		if err != nil || s.Running != 1 || !strings.HasSuffix(s.Condition, want) || (s.Stuck != nil) != stuck {
			t.Errorf("%+v, %v", s, err)
		} else if stuck {
			faulty(t, s.Stuck, want, "kubectl -n bank describe pod/w")
		}
	}
	pod := func(condition, container string) string {
		return fmt.Sprintf(`{"metadata":{"name":"w"},"status":{"conditions":[{%s}],"containerStatuses":[{%s}]}}`, condition, container)
	}
	const (
		unready = `"type":"Ready","status":"False","lastTransitionTime":"2026-11-11T02:00:00Z"`
		crashed = `"lastState":{"terminated":{"exitCode":64,"reason":"Error","message":"starting\nnetbank: wrong key\n"}},`
		cause   = "pod w has ended with exit code 64 (netbank: wrong key)"
		none    = "are ready"
	)
	looping := pod(unready, crashed+`"state":{"waiting":{"reason":"CrashLoopBackOff"}}`)
	creating := pod(unready, `"state":{"waiting":{"reason":"ContainerCreating"}}`)
	f("pod w has not started (ContainerCreating)", false, creating)
	f(cause, true, creating, looping)
	f("wrong key)", true, strings.Replace(looping, "netbank: ", strings.Repeat("netbank: ", 35), 1))
	f(cause, true, pod(unready, crashed+`"state":{"running":{"startedAt":"2026-11-11T02:00:10Z"}}`))
	f("its log says what it waits for", false, pod(unready, crashed+`"state":{"running":{"startedAt":"2026-11-01T00:00:00Z"}}`)) // it has been ready since
	f(none, false, pod(`"type":"Ready","status":"True"`, crashed+`"state":{"running":{}}`))
	f(none, false, strings.Replace(looping, `"name"`, `"deletionTimestamp":"2026-11-11T02:01:00Z","name"`, 1))
	f("137 (OOMKilled)", true, pod(unready, `"state":{"terminated":{"exitCode":137,"reason":"OOMKilled","message":"open"}}`))
	f("(ErrImagePull: not found)", true, pod(unready, `"state":{"waiting":{"reason":"ErrImagePull","message":"not found"}}`))
	f("(Unschedulable: Insufficient cpu)", false, pod(`"type":"PodScheduled","status":"False","reason":"Unschedulable","message":"Insufficient cpu"`, ""))
	a.forbidden = "GET " + podsURL // the role of 0.3.0
	f(`may not list pods ("netbank" cannot do that)`, false, looping)
}

func TestTheTokenIsReadForEachCall(t *testing.T) {
	k, a, dir := kubernetes(t)
	a.token = "second"
	_, err := k.Status(t.Context())
	faulty(t, err, "does not know the service account", "mounted")
	must(t, os.WriteFile(filepath.Join(dir, "token"), []byte("second"), 0o600))
	if _, err := k.Status(t.Context()); err != nil {
		t.Error(err)
	}
}

func faulty(t *testing.T, err error, what, remedy string) {
	t.Helper()
	var f *Fault
	if !errors.As(err, &f) || !strings.Contains(f.What, what) || !strings.Contains(f.Remedy, remedy) {
		t.Errorf("%v, want %q; %q", err, what, remedy)
	}
}

func TestConflictIsRetriedWhileTheOrderIsCurrent(t *testing.T) {
	k, a, _ := kubernetes(t)
	a.conflicts = KubernetesConflictsMax - 1
	must(t, k.Scale(t.Context(), order(5, 1)))
	if a.replicas != 5 {
		t.Errorf("%d replicas", a.replicas)
	}
	a.conflicts = KubernetesConflictsMax
	faulty(t, k.Scale(t.Context(), order(6, 1)), "somebody else changes", "tries again")
	// The conflict is caused by another leader's target, and this leader has been deposed.
	a.conflicts = 1
	deposed := order(7, 1)
	deposed.Holds = func() bool { return false }
	faulty(t, k.Scale(t.Context(), deposed), "somebody else changes", "")
	if a.replicas != 5 {
		t.Errorf("%d replicas", a.replicas)
	}
}

func TestDeploymentWithAnAutoscalerIsNotScaled(t *testing.T) {
	k, a, _ := kubernetes(t)
	item := func(kind, name string) string {
		return fmt.Sprintf(`{"metadata":{"name":"evening"},"spec":{"scaleTargetRef":{"apiVersion":"apps/v1","kind":%q,"name":%q},"minReplicas":2,"maxReplicas":9}}`, kind, name)
	}
	a.hpa = item("Deployment", "shop") + "," + item("Deployment", "netbank-worker")
	faulty(t, k.Scale(t.Context(), order(5, 1)), "is controlled by the autoscaler evening", "minReplicas")
	faulty(t, k.Free(t.Context()), "is controlled by the autoscaler evening", "minReplicas")
	if a.replicas != 2 {
		t.Errorf("%d replicas", a.replicas)
	}
	a.hpa = item("StatefulSet", "netbank-worker")
	must(t, k.Free(t.Context()))
	must(t, k.Scale(t.Context(), order(5, 1)))
}

func TestForbiddenCallNamesTheMissingPermission(t *testing.T) {
	k, a, _ := kubernetes(t)
	f := func(call, what, remedy string) {
		t.Helper()
		a.forbidden = call
		faulty(t, k.Scale(t.Context(), order(5, 1)), what, remedy)
	}
	const scale = "/apis/apps/v1/namespaces/bank/deployments/netbank-worker/scale"
	f("GET "+scale, "may not get deployments/scale", "in namespace bank: a Role with verb get on deployments/scale")
	f("PATCH "+scale, "may not patch deployments/scale", "verb patch on deployments/scale")
	f("GET /apis/autoscaling/v2/namespaces/bank/horizontalpodautoscalers", "may not list horizontalpodautoscalers", "verb list on horizontalpodautoscalers")
	a.forbidden, a.status = "", http.StatusNotFound
	faulty(t, k.Scale(t.Context(), order(5, 1)), "there is no deployments/netbank-worker in namespace bank", "--scale-kubernetes")
	a.status = http.StatusInternalServerError
	faulty(t, k.Scale(t.Context(), order(5, 1)), "answered 500", "netbank tries again")
	if err := k.Free(t.Context()); !Passes(err) {
		t.Errorf("an operator would be refused for this: %v", err)
	}
}

func TestUnknownCertificateIsNotTrusted(t *testing.T) {
	k, a, dir := kubernetes(t)
	other := httptest.NewTLSServer(a)
	defer other.Close()
	again, err := NewKubernetes(KubernetesConfig{Target: k.target, Server: strings.Replace(k.api.Server, "127.0.0.1", "localhost", 1), Dir: dir})
	must(t, err)
	_, err = again.Status(t.Context()) // the certificate is for another name
	faulty(t, err, "certificate is not accepted", "--scale-server")
}

func TestInvalidKubernetesConfigIsRefused(t *testing.T) {
	_, _, dir := kubernetes(t)
	f := func(c KubernetesConfig) {
		t.Helper()
		if _, err := NewKubernetes(c); err == nil {
			t.Errorf("%+v was accepted", c)
		}
	}
	target := Target{"deployments", "netbank-worker"}
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	f(KubernetesConfig{Target: target, Dir: dir})
	f(KubernetesConfig{Target: target, Dir: dir, Server: "http://127.0.0.1:1"})
	f(KubernetesConfig{Target: target, Dir: dir, Server: "https://a/b"})
	f(KubernetesConfig{Target: target, Dir: t.TempDir(), Server: "https://a"})
	f(KubernetesConfig{Target: target, Dir: dir, Server: "https://a", Namespace: "../x"})
	for _, text := range []string{"", "deployments", "pods/x", "deployments/", "deployments/../x", "deployments/X"} {
		if _, err := ParseTarget(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
