package console

import (
	"regexp"
	"slices"
	"strings"

	"netbank/frontend/ops/internal/api"
)

// Form makes an action of a route that needs only the wildcards of its path and a reason. The action's preview is the
// route's dry run, which must not depend on the time of day: if it differs at the confirmation, it is shown again.
type Form struct {
	Name     string   // as in the phrases action.NAME and action.NAME.lead
	Page     string   // the path of the section that has its button
	Fields   []string // one for each wildcard, in their order; the label is the phrase field.FIELD
	Command  string   // the arguments of netbank that come before the fields
	Danger   bool     // it cannot be undone, or refuses customers
	Inline   bool     // the page has its own buttons, which fill in the fields
	LastFlag bool     // the last field is a flag of the command, not an argument
}

// Offer adds the form of a route with the method POST; staff says that the role support is enough. It must not be called once pages are served.
func (p *Console) Offer(pattern string, f *Form, staff bool) {
	a := action{name: f.Name, page: f.Page, danger: f.Danger, button: !f.Inline, staff: staff}
	kind := fieldText
	if f.Inline {
		kind = fieldHidden
	}
	for _, name := range f.Fields {
		a.fields = append(a.fields, field{name: name, kind: kind})
	}
	a.plan = func(in *actionInput) (*actionPlan, *api.Problem) {
		var values []string
		path := wildcard.ReplaceAllStringFunc(strings.TrimPrefix(pattern, "POST "), func(string) string {
			values = append(values, in.Get(f.Fields[len(values)]))
			return segment(values[len(values)-1])
		})
		command := strings.Fields(f.Command)
		if last := len(values) - 1; f.LastFlag {
			command, values = append(command, "--"+f.Fields[last], values[last]), values[:last]
		}
		return &actionPlan{
			path: path, command: withArguments(command, values...), subject: verbatim(strings.Join(values, " ")),
			body: func(reason string) any { return api.ReasonRequest{Reason: reason} },
		}, nil
	}
	p.actions = append(p.actions, a)
}

// withArguments ends a command with arguments, none of which is taken for a flag.
func withArguments(command []string, values ...string) []string {
	if slices.ContainsFunc(values, func(v string) bool { return strings.HasPrefix(v, "-") }) {
		command = append(command, "--")
	}
	return append(command, values...)
}

var wildcard = regexp.MustCompile(`\{\w+\}`)
