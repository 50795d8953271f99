package scaling

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"netbank/cluster/phrase"
	"netbank/internal/kubeapi"
)

// Bounds of the Kubernetes provider.
const (
	// KubernetesAnswerMax is the greatest size of an answer from the API server. A namespace may have many autoscalers.
	KubernetesAnswerMax = kubeapi.AnswerMax
	// KubernetesConflictsMax is how often a change is attempted if others change the target at the same time.
	KubernetesConflictsMax = 3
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
	api       *kubeapi.Client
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

// ParseTarget parses deployments/NAME or statefulsets/NAME.
func ParseTarget(text string) (Target, error) {
	resource, name, ok := strings.Cut(text, "/")
	if !ok || resource != "deployments" && resource != "statefulsets" || !kubeapi.IsName(name) {
		return Target{}, fmt.Errorf("scaling: %.80q cannot be scaled; write deployments/NAME or statefulsets/NAME", text)
	}
	return Target{resource, name}, nil
}

// KubernetesConfig says how to reach the API server. Empty fields take the values that a pod has.
type KubernetesConfig struct {
	Target    Target
	Namespace string // empty: that of the service account
	Server    string // https://HOST:PORT; empty: from KUBERNETES_SERVICE_HOST and _PORT
	Dir       string // contains token, ca.crt and namespace; empty: kubeapi.AccountDir
}

// NewKubernetes creates the provider. It does not contact the API server yet.
func NewKubernetes(c KubernetesConfig) (*Kubernetes, error) {
	api, err := kubeapi.New(kubeapi.Config{Namespace: c.Namespace, Server: c.Server, Dir: c.Dir})
	switch {
	case errors.Is(err, kubeapi.ErrNoServer):
		return nil, fmt.Errorf("scaling: %w; give --scale-server https://HOST:PORT", err)
	case errors.Is(err, kubeapi.ErrNoNamespace):
		return nil, fmt.Errorf("scaling: %w; give --scale-namespace", err)
	case err != nil:
		return nil, fmt.Errorf("scaling: %w", err)
	}
	return &Kubernetes{target: c.Target, namespace: api.Namespace, api: api}, nil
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
		var refused *kubeapi.StatusError
		if errors.As(err, &refused) && refused.Code == http.StatusConflict && tries < KubernetesConflictsMax && o.holds() {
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
	if err := k.call(ctx, http.MethodGet, "/apis/autoscaling/v2/namespaces/"+k.namespace+"/horizontalpodautoscalers", nil, &all); err != nil {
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
	return s, k.call(ctx, http.MethodGet, k.path()+"/scale", nil, &s)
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
	if err := k.call(ctx, http.MethodPatch, k.path()+"/scale", text, &done); err != nil {
		return err
	}
	if done.Spec.Replicas != next.Spec.Replicas {
		return fault(nil, phrase.New("scaling.kubernetes.other-replicas", "n", done.Spec.Replicas, "wanted", next.Spec.Replicas),
			phrase.New("scaling.do.find-webhook"))
	}
	return nil
}

// call makes one request, and explains why it has failed.
func (k *Kubernetes) call(ctx context.Context, method, path string, body []byte, into any) error {
	text, err := k.api.Call(ctx, method, path, body)
	var (
		refused   *kubeapi.StatusError
		untrusted *tls.CertificateVerificationError
	)
	switch {
	case errors.As(err, new(kubeapi.TokenError)):
		return fault(err, phrase.New("scaling.kubernetes.token", "error", err), phrase.New("scaling.do.mount-token"))
	case errors.As(err, &untrusted):
		return fault(err, phrase.New("scaling.kubernetes.certificate", "error", untrusted), phrase.New("scaling.do.check-authority"))
	case errors.As(err, new(kubeapi.BodyError)):
		return passing(err, phrase.New("scaling.kubernetes.broke-off", "error", err))
	case errors.Is(err, kubeapi.ErrTooLong):
		return fault(nil, phrase.New("scaling.kubernetes.too-long", "max", KubernetesAnswerMax), phrase.New("scaling.do.own-namespace"))
	case errors.As(err, &refused):
		return k.refusal(method, path, refused)
	case err != nil:
		return passing(err, phrase.New("scaling.kubernetes.silent", "error", err))
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fault(err, phrase.New("scaling.kubernetes.unreadable", "error", err), phrase.New("scaling.do.check-address"))
	}
	return nil
}

func (k *Kubernetes) refusal(method, path string, e *kubeapi.StatusError) error {
	said := lastLine([]byte(e.Message))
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
	switch e.Code {
	case http.StatusUnauthorized:
		return fault(e, phrase.New("scaling.kubernetes.unauthorized", "said", said), phrase.New("scaling.do.check-token"))
	case http.StatusForbidden:
		return fault(e, phrase.New("scaling.kubernetes.forbidden", "verb", verb, "resource", resource, "said", said),
			phrase.New("scaling.do.grant", "namespace", k.namespace, "verb", verb, "resource", resource))
	case http.StatusNotFound:
		return fault(e, phrase.New("scaling.kubernetes.not-found", "target", k.target, "namespace", k.namespace, "said", said),
			phrase.New("scaling.do.check-flags"))
	case http.StatusConflict:
		return fault(e, phrase.New("scaling.kubernetes.conflict", "target", k.target, "said", said), phrase.New("scaling.do.find-other"))
	}
	what := phrase.New("scaling.kubernetes.answered", "code", e.Code, "said", said)
	if e.Code == http.StatusTooManyRequests || e.Code >= http.StatusInternalServerError {
		return passing(e, what)
	}
	return fault(e, what, phrase.New("scaling.do.check-server"))
}
