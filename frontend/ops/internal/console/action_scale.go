package console

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"netbank/frontend/ops/internal/api"
)

// setting is the number of workers or the level, as the console's actions describe it.
type setting struct {
	name  string // in the API's path
	lever *api.Lever
	value func(uint32) localized
}

func settingOf(s *api.Scale, name string) setting {
	if name == "level" {
		return setting{name, &s.Level, func(level uint32) localized {
			return localize("scale.level-of", "level", localize("common.level."+api.LevelName(level)), "n", s.Ceilings[min(int(level), len(s.Ceilings)-1)])
		}}
	}
	return setting{name, &s.Workers, func(n uint32) localized { return verbatim(fmt.Sprint(n)) }}
}

// lasting says how long a target lasts.
func (s setting) lasting(w *api.Wish) localized {
	if w == nil || w.Until == nil {
		return localize("field.for." + noEnd)
	}
	return localize("scale.until", "time", localized(func(l locale) string { return l.time(*w.Until) }), "value", s.value(s.lever.Base))
}

// changes compares the target in force with another.
func (s setting) changes(value uint32, lasting localized) []beforeAfter {
	return []beforeAfter{
		{localize("scale." + s.name), s.value(s.lever.Value), s.value(value)},
		{localize("field.for"), s.lasting(s.lever.Wish), lasting},
	}
}

// planTarget plans a new target of a setting, with the form's duration and approval.
func planTarget(in *actionInput, now *api.Scale, name string, value uint32, command ...string) *actionPlan {
	s, duration := settingOf(now, name), in.Get("for")
	request := api.WishRequest{Fence: s.lever.Fence, Value: value, Approval: in.Has("approval")}
	lasting := localize("field.for." + duration)
	if d, err := time.ParseDuration(duration); err == nil {
		request.ForSeconds, command = int64(d/time.Second), append(command, "--for", duration)
		lasting = localize("scale.for", "duration", lasting, "value", s.value(s.lever.Base))
	}
	if request.Approval {
		command = append(command, "--approval")
	}
	plan := &actionPlan{
		path: "/api/v1/scale/" + name, command: command, changes: s.changes(value, lasting), waits: request.Approval || now.Approval,
		body: func(reason string) any { sent := request; sent.Reason = reason; return sent },
	}
	if w := s.lever.Pending; w != nil {
		plan.warnings = append(plan.warnings, localize("actions.drops", "operator", operatorName(w.Operator)))
	}
	return plan
}

func operatorName(name string) localized {
	return func(l locale) string { return l.word("events.operator", name) }
}

var (
	moreField  = field{name: "more", kind: fieldNumber, initial: "1", most: workersLeft}
	fewerField = field{name: "fewer", kind: fieldNumber, initial: "1", most: func(s *api.Scale) int { return int(s.Workers.Value) }}
)

// workersLeft returns how many workers can be added.
func workersLeft(s *api.Scale) int {
	if s.Provider.Max == nil { // no provider
		return numberMax
	}
	return max(*s.Provider.Max-int(s.Workers.Value), 0)
}

func planScaleOut(in *actionInput) (*actionPlan, *api.Problem) {
	var now api.Scale
	if wrong := in.get("/api/v1/scale", &now); wrong != nil {
		return nil, wrong
	}
	to := now.Workers.Value + in.number("more")
	return planTarget(in, &now, "workers", to, "scale", "out", "--to", fmt.Sprint(to)), nil
}

func planScaleIn(in *actionInput) (*actionPlan, *api.Problem) {
	var now api.Scale
	if wrong := in.get("/api/v1/scale", &now); wrong != nil {
		return nil, wrong
	}
	if in.number("fewer") > now.Workers.Value {
		return nil, in.cannot("action.scale-in.too-many", "fewer", in.number("fewer"), "target", now.Workers.Value)
	}
	to := now.Workers.Value - in.number("fewer")
	return planTarget(in, &now, "workers", to, "scale", "in", "--to", fmt.Sprint(to)), nil
}

func planLevel(in *actionInput) (*actionPlan, *api.Problem) {
	var now api.Scale
	if wrong := in.get("/api/v1/scale", &now); wrong != nil {
		return nil, wrong
	}
	level := in.Get("level")
	return planTarget(in, &now, "level", uint32(slices.Index(api.Levels[:], level)), "scale", "level", level), nil
}

func planApproveScale(in *actionInput) (*actionPlan, *api.Problem) {
	var now api.Scale
	if wrong := in.get("/api/v1/scale", &now); wrong != nil {
		return nil, wrong
	}
	s := settingOf(&now, in.Get("setting"))
	asked := s.lever.Pending
	if asked == nil {
		return nil, in.cannot("actions.nothing-waits")
	}
	plan := &actionPlan{
		subject: localize("actions.asked-by", "operator", operatorName(asked.Operator), "reason", asked.Reason),
		changes: s.changes(asked.Value, s.lasting(asked)),
	}
	return plan.approving(asked.Request), nil
}

// planClass closes or opens a class, and keeps the rest of the policy.
func planClass(closed bool) func(*actionInput) (*actionPlan, *api.Problem) {
	state := map[bool]localized{true: localize("scale.closed"), false: localize("scale.open")}
	return func(in *actionInput) (*actionPlan, *api.Problem) {
		var now api.Policy
		if wrong := in.get("/api/v1/policy", &now); wrong != nil {
			return nil, wrong
		}
		class := in.Get("class")
		plan := &actionPlan{
			path: "/api/v1/policy", command: []string{"policy", "set", "--open", class},
			changes: []beforeAfter{{localize("scale.class." + class), state[slices.Contains(now.Closed, class)], state[closed]}},
		}
		next := slices.DeleteFunc(slices.Clone(now.Closed), func(other string) bool { return other == class })
		if closed {
			next, plan.command[2] = append(next, class), "--close"
		}
		plan.body = func(reason string) any {
			request := keepPolicy(&now, reason)
			request.Closed = next
			return request
		}
		return plan, nil
	}
}

// keepPolicy returns the request that leaves a policy as it is.
func keepPolicy(now *api.Policy, reason string) api.PolicyRequest {
	return api.PolicyRequest{Fence: now.Version, Shares: now.Shares, Weights: now.Weights, Seats: now.Seats, Closed: now.Closed, Reason: reason}
}

func capacityText(perSecond int) localized {
	if perSecond == 0 {
		return localize("scale.capacity.measured")
	}
	return localize("scale.capacity.stated", "n", perSecond)
}

func longestWaitText(seconds int) localized {
	if seconds == 0 {
		return localize("scale.wait.any")
	}
	return localize("now.wait-seconds", "n", seconds)
}

func planCapacity(in *actionInput) (*actionPlan, *api.Problem) {
	var now api.Policy
	if wrong := in.get("/api/v1/policy", &now); wrong != nil {
		return nil, wrong
	}
	perSecond := int(in.number("capacity"))
	return &actionPlan{
		path: "/api/v1/policy", command: []string{"policy", "set", "--core-capacity", strconv.Itoa(perSecond)},
		changes: []beforeAfter{{localize("scale.capacity"), capacityText(now.CoreCapacity), capacityText(perSecond)}},
		body: func(reason string) any {
			request := keepPolicy(&now, reason)
			request.CoreCapacity = &perSecond
			return request
		},
	}, nil
}

func planLongestWait(in *actionInput) (*actionPlan, *api.Problem) {
	var now api.Policy
	if wrong := in.get("/api/v1/policy", &now); wrong != nil {
		return nil, wrong
	}
	seconds := int(in.number("wait"))
	return &actionPlan{
		path: "/api/v1/policy", command: []string{"policy", "set", "--line-wait-max", fmt.Sprintf("%ds", seconds)},
		changes: []beforeAfter{{localize("now.wait-max"), longestWaitText(now.LineWaitMaxSeconds), longestWaitText(seconds)}},
		body: func(reason string) any {
			request := keepPolicy(&now, reason)
			request.LineWaitMaxSeconds = &seconds
			return request
		},
	}, nil
}

// planDrain drains or undrains a node.
func planDrain(drained bool) func(*actionInput) (*actionPlan, *api.Problem) {
	verb := map[bool]string{true: "drain", false: "undrain"}[drained]
	state := map[bool]localized{true: localize("action.drain.drained"), false: localize("action.drain.not-drained")}
	return func(in *actionInput) (*actionPlan, *api.Problem) {
		var now api.Members
		if wrong := in.get("/api/v1/cluster", &now); wrong != nil {
			return nil, wrong
		}
		number, force := in.Get("node"), in.Has("force")
		i := slices.IndexFunc(now.Nodes, func(n api.Node) bool { return strconv.Itoa(int(n.Node)) == number })
		if i < 0 {
			return nil, in.cannot("action.drain.no-node", "node", number)
		}
		node := &now.Nodes[i]
		others, _ := api.Without(&now, node.Node)
		serving := func(drained bool) localized {
			if drained || node.State == api.NodeDown {
				return verbatim(strconv.Itoa(others))
			}
			return verbatim(strconv.Itoa(others + 1))
		}
		plan := &actionPlan{
			path: "/api/v1/cluster/nodes/" + url.PathEscape(number) + "/" + verb, command: []string{"node", verb, number},
			body: func(reason string) any { return api.NodeRequest{Force: force, Reason: reason} },
			changes: []beforeAfter{
				{localize("action.drain.node", "n", number), state[node.Draining != nil], state[drained]},
				{localize("action.drain.serving"), serving(node.Draining != nil), serving(drained)},
			},
		}
		if force {
			plan.command = append(plan.command, "--force")
		}
		if drained && others == 0 {
			plan.warnings = []localized{localize("action.drain.last")}
		}
		return plan, nil
	}
}
