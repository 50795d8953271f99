package kubernetes

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// health is the state of a simulated coordinator.
type health int

const (
	healthy     health = iota
	crashing           // its container does not run
	unready            // it runs, and may vote
	drained            // by an operator
	machineLost        // Kubernetes still calls it ready
	terminating
	healths
)

type coordinator struct {
	health  health
	updated bool
	mended  bool      // its next pod is healthy
	upAt    time.Time // a new pod is unready until then
}

func (c *coordinator) now() health {
	if c.health == healthy && time.Now().Before(c.upAt) {
		return unready
	}
	return c.health
}

// cluster simulates the API server and the nodes. It has no disruption budget, so that it hides no mistake of the rollout.
type cluster struct {
	*testing.T
	pods       []coordinator
	unobserved int  // reads of the StatefulSet before its controller has seen the change
	refusals   int  // of the first evictions
	badVersion bool // new pods crash
	replaced   []int
}

func (c *cluster) rollOut(partition int) error {
	mux := http.NewServeMux()
	mux.HandleFunc("GET api/apis/apps/v1/namespaces/bank/statefulsets/netbank-coordinator", c.statefulSet)
	mux.HandleFunc("GET api/api/v1/namespaces/bank/pods", c.list)
	for i := range c.pods {
		path := fmt.Sprintf("api/api/v1/namespaces/bank/pods/netbank-coordinator-%d", i)
		mux.HandleFunc("DELETE "+path, func(w http.ResponseWriter, r *http.Request) { c.replace(w, r, i) })
		mux.HandleFunc("POST "+path+"/eviction", func(w http.ResponseWriter, r *http.Request) { c.replace(w, r, i) })
		mux.HandleFunc(fmt.Sprintf("GET 10.0.0.%d/", i), func(w http.ResponseWriter, r *http.Request) {
			if state := c.pods[i].now(); r.URL.Path == "/metrics" && state == drained {
				fmt.Fprint(w, "# TYPE netbank_node_drained gauge\nnetbank_node_drained 1\n")
			} else if state != healthy {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		})
	}
	r := Rollout{Wait: 6 * time.Second, Partition: partition, api: clientOf(c.T, mux), nodes: &http.Client{Transport: inMemory{mux}}, out: io.Discard}
	return r.run(c.Context())
}

func (c *cluster) statefulSet(w http.ResponseWriter, _ *http.Request) {
	observed, revision := 2, "new"
	if c.unobserved > 0 {
		c.unobserved--
		observed, revision = 1, "old"
	}
	fmt.Fprintf(w, `{"metadata":{"generation":2},"spec":{"replicas":%d},"status":{"observedGeneration":%d,"updateRevision":%q}}`, len(c.pods), observed, revision)
}

func (c *cluster) list(w http.ResponseWriter, _ *http.Request) {
	var items []string
	for i, p := range c.pods {
		revision, ready, state, deleted := "old", "False", "running", ""
		if p.updated {
			revision = "new"
		}
		switch p.now() {
		case healthy, machineLost:
			ready = "True"
		case crashing:
			state = "waiting"
		case terminating:
			ready, deleted = "True", `"deletionTimestamp":"2027-01-01T00:00:00Z",`
		}
		items = append(items, fmt.Sprintf(`{"metadata":{"name":"netbank-coordinator-%d",%s"resourceVersion":"7","labels":{"controller-revision-hash":%q}},
			"status":{"podIP":"10.0.0.%[1]d","conditions":[{"type":"Ready","status":%[4]q}],"containerStatuses":[{"state":{%q:{}}}]}}`, i, deleted, revision, ready, state))
	}
	fmt.Fprintf(w, `{"items":[%s]}`, strings.Join(items, ","))
}

func (c *cluster) replace(w http.ResponseWriter, r *http.Request, i int) {
	p := &c.pods[i]
	if body, _ := io.ReadAll(r.Body); !strings.Contains(string(body), `{"preconditions":{"resourceVersion":"7"}}`) {
		c.Errorf("pod %d is replaced even if it has changed: %s", i, body)
	}
	if evicts := r.Method == http.MethodPost; evicts == (p.now() == crashing) {
		c.Errorf("%s of pod %d in %+v; only a pod that does not run may pass the disruption budget", r.Method, i, c.pods)
	}
	for other := range c.pods {
		if other != i && p.now() != crashing && c.pods[other].now() != healthy {
			c.Errorf("pod %d is taken while pod %d is down: %+v", i, other, c.pods)
		}
	}
	if c.refusals > 0 {
		c.refusals--
		http.Error(w, "the disruption budget", http.StatusTooManyRequests)
		return
	}
	c.replaced = append(c.replaced, i)
	p.updated = true
	p.upAt = time.Now().Add(4 * time.Second) // all three take longer than Wait
	if c.badVersion {
		p.health = crashing
	} else if p.mended {
		p.health = healthy
	}
}

func TestRollout_ReplacesWhatTheQuorumCanSpare(t *testing.T) {
	f := func(name string, c cluster, partition int, wantErr string, wantReplaced ...int) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c.T = t
				err := c.rollOut(partition)
				if (err == nil) != (wantErr == "") || !strings.Contains(fmt.Sprint(err), wantErr) || !slices.Equal(c.replaced, wantReplaced) {
					t.Errorf("replaced %v with the error %v; want %v and %q", c.replaced, err, wantReplaced, wantErr)
				}
			})
		})
	}
	three := func(first coordinator) []coordinator { return []coordinator{first, {}, {}} }
	mended := coordinator{health: crashing, mended: true}
	f("all are healthy", cluster{pods: three(coordinator{})}, 0, "", 2, 1, 0)
	f("the controller is late", cluster{pods: three(coordinator{}), unobserved: 3}, 0, "", 2, 1, 0)
	f("the budget refuses for a while", cluster{pods: three(coordinator{}), refusals: 5}, 0, "", 2, 1, 0)
	f("the budget always refuses", cluster{pods: three(coordinator{}), refusals: 1000}, 0, "netbank-coordinator-2 cannot be replaced: 429")
	f("a partition", cluster{pods: three(coordinator{})}, 2, "", 2)
	f("one stays down", cluster{pods: three(coordinator{health: crashing})}, 0, "not ready: netbank-coordinator-0;", 0)
	f("the change mends one that is not ready", cluster{pods: three(coordinator{health: unready, mended: true})}, 0, "", 0, 2, 1)
	f("the change mends all three", cluster{pods: []coordinator{mended, mended, mended}}, 0, "", 2, 1, 0)
	f("the new version crashes", cluster{pods: three(coordinator{}), badVersion: true}, 0, "not ready: netbank-coordinator-2;", 2)
	f("one is drained", cluster{pods: three(coordinator{health: drained})}, 0, "netbank-coordinator-0 is drained")
	f("a restore has one", cluster{pods: []coordinator{{}}}, 0, "", 0)
	f("a restore has none", cluster{}, 0, "")
}

// cluster.replace checks the rule, here in every state of three pods.
func TestRollout_TakesNoSecondCoordinatorInAnyState(t *testing.T) {
	const states = int(healths) * 2
	synctest.Test(t, func(t *testing.T) {
		for n := range states * states * states {
			c := cluster{T: t}
			for _, state := range []int{n % states, n / states % states, n / states / states} {
				c.pods = append(c.pods, coordinator{health: health(state / 2), updated: state%2 == 1})
			}
			wantDone := !slices.ContainsFunc(c.pods, func(p coordinator) bool { return p.health != healthy })
			if err := c.rollOut(0); (err == nil) != wantDone {
				t.Errorf("%+v: %v", c.pods, err)
			}
		}
	})
}
