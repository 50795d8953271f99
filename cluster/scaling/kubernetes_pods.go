package scaling

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"netbank/cluster/phrase"
)

// pod is the part of a Pod that says why it is not ready.
type pod struct {
	Metadata struct {
		Name    string    `json:"name"`
		Deleted time.Time `json:"deletionTimestamp"`
	} `json:"metadata"`
	Status struct {
		Conditions []condition `json:"conditions"`
		Containers []struct {
			State containerState `json:"state"`
			Last  containerState `json:"lastState"`
		} `json:"containerStatuses"`
	} `json:"status"`
}

// containerState has at most one of its fields.
type containerState struct {
	Waiting *struct {
		Reason  string `json:"reason"`
		Message string `json:"message"`
	} `json:"waiting"`
	Running *struct {
		Since time.Time `json:"startedAt"`
	} `json:"running"`
	Terminated *struct {
		Code    int    `json:"exitCode"`
		Reason  string `json:"reason"`
		Message string `json:"message"` // the end of the log, with the terminationMessagePolicy FallbackToLogsOnError
	} `json:"terminated"`
}

// explainPods returns why one of the pods with these labels is not ready, or nil. With a remedy, waiting will not help.
// A Deployment's own conditions do not tell: pods that crash after a change of its scale never exceed its deadline.
func (k *Kubernetes) explainPods(ctx context.Context, labels map[string]string) (why, remedy *phrase.Phrase) {
	var selector []string
	for name, value := range labels {
		selector = append(selector, name+"="+value)
	}
	if len(selector) == 0 { // it would select the pods of other programs
		return nil, nil
	}
	slices.Sort(selector)
	query := url.Values{
		"labelSelector":   {strings.Join(selector, ",")},
		"fieldSelector":   {"status.phase!=Failed,status.phase!=Succeeded"}, // evicted pods stay, though they have been replaced
		"resourceVersion": {"0"},                                            // from the server's cache
	}
	var pods struct {
		Items []pod `json:"items"`
	}
	if err := k.call(ctx, http.MethodGet, "/api/v1/namespaces/"+k.namespace+"/pods?"+query.Encode(), nil, &pods); err != nil {
		problem, _ := describeError(err)
		return phrase.New("scaling.kubernetes.pods-unknown", "error", problem), nil
	}
	for _, p := range pods.Items {
		cause, stuck := p.explain()
		if stuck {
			return cause, k.describe("pod/" + p.Metadata.Name)
		}
		why = cmp.Or(why, cause)
	}
	return why, nil
}

// describe returns the remedy for an object that is stuck.
func (k *Kubernetes) describe(object string) *phrase.Phrase {
	return phrase.New("scaling.do.describe", "command", fmt.Sprintf("kubectl -n %s describe %s", k.namespace, object))
}

// explain returns why the pod is not ready; nil: it is ready, leaves, or has no state yet.
func (p *pod) explain() (why *phrase.Phrase, stuck bool) {
	name, ready := p.Metadata.Name, p.condition("Ready")
	if ready.Status == "True" || !p.Metadata.Deleted.IsZero() {
		return nil, false
	}
	waits := func(reason, message string) *phrase.Phrase {
		said := strings.TrimSuffix(lastLine([]byte(reason))+": "+lastLine([]byte(message)), ": ")
		return phrase.New("scaling.kubernetes.pod-waits", "name", name, "said", said)
	}
	if c := p.condition("PodScheduled"); c.Status == "False" {
		return waits(c.Reason, c.Message), false // the cluster may be adding a machine
	}
	for _, c := range p.Status.Containers {
		ended, waiting := cmp.Or(c.State.Terminated, c.Last.Terminated), c.State.Waiting
		readySinceRestart := c.State.Running != nil && ready.Changed.After(c.State.Running.Since)
		switch {
		case ended != nil && !readySinceRestart:
			said := lastLine([]byte(ended.Message))
			if said == "" || ended.Reason == "OOMKilled" { // the log knows nothing of that
				said = lastLine([]byte(ended.Reason))
			}
			return phrase.New("scaling.kubernetes.pod-ended", "name", name, "code", ended.Code, "said", said), true
		case waiting != nil:
			starting := waiting.Reason == "ContainerCreating" || waiting.Reason == "PodInitializing"
			return waits(waiting.Reason, waiting.Message), !starting
		case c.State.Running != nil:
			why = phrase.New("scaling.kubernetes.pod-runs", "name", name)
		}
	}
	return why, false
}

func (p *pod) condition(kind string) condition {
	for _, c := range p.Status.Conditions {
		if c.Type == kind {
			return c
		}
	}
	return condition{}
}
