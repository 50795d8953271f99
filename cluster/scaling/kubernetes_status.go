package scaling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"netbank/cluster/phrase"
	"netbank/internal/kubeapi"
)

// workload is the part of a Deployment or StatefulSet that says how far its pods are.
type workload struct {
	Spec struct {
		Replicas int `json:"replicas"`
		Selector struct {
			Labels map[string]string `json:"matchLabels"`
		} `json:"selector"`
	} `json:"spec"`
	Status struct {
		Replicas   int         `json:"replicas"`
		Ready      int         `json:"readyReplicas"`
		Conditions []condition `json:"conditions"`
	} `json:"status"`
}

type condition struct {
	Type    string    `json:"type"`
	Status  string    `json:"status"`
	Reason  string    `json:"reason"`
	Message string    `json:"message"`
	Changed time.Time `json:"lastTransitionTime"`
}

// badConditions are those that explain missing pods, the most telling first. stuck means that waiting will not help.
var badConditions = []struct {
	kind, status string
	stuck        bool
}{{"ReplicaFailure", "True", true}, {"Progressing", "False", true}, {"Available", "False", false}}

// Status implements Provider. Only pods that are ready count as running.
func (k *Kubernetes) Status(ctx context.Context) (Standing, error) {
	var w workload
	err := k.call(ctx, http.MethodGet, k.path(), nil, &w)
	if refused := new(kubeapi.StatusError); errors.As(err, &refused) && (refused.Code == http.StatusForbidden || refused.Code == http.StatusNotFound) {
		return k.scaleStatus(ctx)
	} else if err != nil {
		return Standing{}, err
	}
	s := standingOf(w.Spec.Replicas, w.Status.Replicas, w.Status.Ready)
	if s.Running == s.Wanted {
		return s, nil
	}
	cause, remedy := k.explainPods(ctx, w.Spec.Selector.Labels)
	own, stuck := w.explain()
	if stuck && remedy == nil {
		cause, remedy = phrase.Join("join.clauses", own, cause), k.describe(k.target.String())
	}
	ready := phrase.New("scaling.kubernetes.pods", "n", s.Running, "wanted", s.Wanted, "target", k.target)
	why := phrase.Join("join.causes", ready, cmp.Or(cause, own))
	if remedy != nil {
		s.Stuck = fault(nil, why, remedy)
	}
	return s.with(why), nil
}

// explain returns the first of badConditions that holds, or nil.
func (w *workload) explain() (why *phrase.Phrase, stuck bool) {
	for _, bad := range badConditions {
		for _, c := range w.Status.Conditions {
			if c.Type == bad.kind && c.Status == bad.status {
				said := fmt.Sprintf("%s=%s, %s (%s)", c.Type, c.Status, lastLine([]byte(c.Reason)), lastLine([]byte(c.Message)))
				return phrase.Untranslated(said), bad.stuck
			}
		}
	}
	return nil, false
}

// scaleStatus is Status for an account that may read only the scale, which counts pods whether they are ready or not.
func (k *Kubernetes) scaleStatus(ctx context.Context) (Standing, error) {
	now, err := k.get(ctx)
	if err != nil {
		return Standing{}, err
	}
	s := standingOf(now.Spec.Replicas, now.Status.Replicas, now.Status.Replicas)
	return s.with(phrase.New("scaling.kubernetes.scale-only", "target", k.target, "namespace", k.namespace)), nil
}

func (s Standing) with(condition *phrase.Phrase) Standing {
	s.Condition, s.ConditionPhrase = condition.Text, condition
	return s
}

func standingOf(wanted, pods, ready int) Standing {
	return Standing{Wanted: wanted, Running: min(ready, wanted), Leaving: max(pods-wanted, 0)}
}
