package ops

import (
	"bytes"
	"cmp"
	"embed"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/core-adapter/yamlfile"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/record"
)

// PlanBytesMax bounds the file of a contingency plan.
const PlanBytesMax = 12 << 10

const planKeys = "name, description, shares, redirectShare, weights, lineWaitMaxSeconds, closed, level, workers, advice, noticeEn and noticeZh"

// ReadPlan reads the YAML of a plan. The values are checked when the plan is stored.
func ReadPlan(text []byte) (p Plan, err error) {
	if len(text) > PlanBytesMax {
		return p, fmt.Errorf("the plan has %d bytes; at most %d are possible", len(text), PlanBytesMax)
	}
	entries, mistakes := yamlfile.Parse(text)
	if len(entries) == 0 && len(mistakes) == 0 {
		return p, errors.New("the file has no settings; `netbank plan show spare-core` prints one to start from")
	}
	r := planReader{mistakes}
	for _, e := range entries {
		r.set(&p, e)
	}
	if len(r.mistakes) > 0 {
		return Plan{}, fmt.Errorf("line %d: %s", r.mistakes[0].Line, r.mistakes[0].Problem)
	}
	return p, nil
}

// planReader gives the values of a plan their types, and collects the mistakes.
type planReader struct{ mistakes []yamlfile.Mistake }

func (r *planReader) fail(n yamlfile.Node, format string, args ...any) {
	r.mistakes = append(r.mistakes, yamlfile.Mistake{Line: n.Line, Problem: fmt.Sprintf(format, args...)})
}

func (r *planReader) set(p *Plan, e yamlfile.Node) {
	given := e.Kind != yamlfile.Null // as in JSON, null leaves a setting out
	switch e.Key {
	case "name":
		p.Name = r.text(e)
	case "description":
		p.Description = r.prose(e)
	case "noticeEn":
		p.NoticeEn = r.prose(e)
	case "noticeZh":
		p.NoticeZh = r.prose(e)
	case "level":
		p.Level = r.text(e)
	case "advice":
		p.Advice = r.text(e)
	case "shares":
		p.Shares = r.numbers(e, "{express: 0.4}")
	case "weights":
		p.Weights = r.numbers(e, "{7: 3}")
	case "redirectShare":
		if given {
			p.RedirectShare = new(r.number(e))
		}
	case "workers":
		p.Workers = r.wholeNumber(e, 4)
	case "lineWaitMaxSeconds":
		p.LineWaitMaxSeconds = r.wholeNumber(e, 300)
	case "closed":
		if given && e.Kind != yamlfile.List || slices.ContainsFunc(e.Entries, func(item yamlfile.Node) bool { return item.Kind != yamlfile.Scalar }) {
			r.fail(e, "closed takes a list of classes, such as [express, inquiry]")
		}
		for _, item := range e.Entries {
			p.Closed = append(p.Closed, item.Text)
		}
	default:
		r.fail(e, "unknown field %.60q; the keys are %s", e.Key, planKeys)
	}
}

func (r *planReader) text(n yamlfile.Node) string {
	if n.Kind == yamlfile.List || n.Kind == yamlfile.Mapping {
		r.fail(n, "%s takes one value; if that begins with [ or {, or contains a colon, put it in quotes", n.Key)
	}
	return n.Text
}

// prose is text for a value that people write freely, of which YAML may take a part for its own syntax.
func (r *planReader) prose(n yamlfile.Node) string {
	if err := n.CheckText(); err != nil {
		r.fail(n, "%s %v", n.Key, err)
	}
	return r.text(n)
}

func (r *planReader) number(n yamlfile.Node) float64 {
	value, ok := decimal(n.Text)
	if !ok {
		r.fail(n, "%.40s is %.40q; write a number, such as 0.3 or 2", n.Key, n.Text)
	}
	return value
}

func (r *planReader) wholeNumber(n yamlfile.Node, example int) uint32 {
	value, ok := decimal(n.Text)
	if n.Kind != yamlfile.Null && (!ok || value < 0 || value > math.MaxUint32 || value != math.Trunc(value)) {
		r.fail(n, "%s is %.40q; write a whole number, such as %d", n.Key, n.Text, example)
	}
	return uint32(value)
}

// numbers reads shares by class, or weights by partner.
func (r *planReader) numbers(n yamlfile.Node, example string) map[string]float64 {
	if n.Kind != yamlfile.Mapping {
		if n.Kind != yamlfile.Null {
			r.fail(n, "%s takes keys with numbers, such as %s", n.Key, example)
		}
		return nil
	}
	all := map[string]float64{}
	for _, e := range n.Entries {
		key := e.Key
		if partner, err := strconv.ParseUint(strings.ReplaceAll(key, "_", ""), 10, 32); err == nil {
			key = strconv.FormatUint(partner, 10)
		}
		if _, repeated := all[key]; repeated {
			r.fail(e, "partner %s is already set; write each key once", key)
		}
		all[key] = r.number(e)
	}
	return all
}

// decimal reads a finite number in base 10, whatever zeros it begins with.
func decimal(text string) (float64, bool) {
	n, err := strconv.ParseFloat(strings.ReplaceAll(text, "_", ""), 64)
	return n, err == nil && strings.Trim(text, "0123456789_.eE+-") == ""
}

// PlanWorkbookBytesMax bounds a workbook with a contingency plan.
const PlanWorkbookBytesMax = 1 << 20

// ReadPlanFile reads a plan: its YAML or JSON, or one record in any form that package record reads.
func ReadPlanFile(r io.Reader) (p Plan, err error) {
	raw, err := io.ReadAll(io.LimitReader(r, PlanWorkbookBytesMax+1))
	if err != nil {
		return p, err
	}
	if len(raw) > PlanWorkbookBytesMax {
		return p, fmt.Errorf("the file has more than %d bytes; a plan has at most %d", PlanWorkbookBytesMax, PlanBytesMax)
	}
	text, err := record.Text(bytes.NewReader(raw), PlanBytesMax)
	if err != nil && !errors.Is(err, record.ErrWorkbook) {
		return p, err
	}
	mayBeYAML := yamlName.Match(text) || !notYAML.Match(text)
	if err == nil && mayBeYAML {
		return ReadPlan(text)
	}
	layout := record.LayoutOf[Plan](record.Rules{Required: []string{"name"}, OnlyKnown: true})
	records, err := record.OpenRecords(bytes.NewReader(raw), layout, record.Options{})
	if err != nil {
		return p, err
	}
	defer records.Close()
	first, err := records.Next()
	if err == io.EOF {
		return ReadPlan(nil)
	}
	if err != nil {
		return p, err
	}
	if err := cmp.Or(first.Err, record.Read(first.JSON, &p)); err != nil {
		return p, &record.LineError{Place: first.Place, Err: err}
	}
	if _, err := records.Next(); err != io.EOF {
		return p, errors.New("the file has a second record; write one plan in each file")
	}
	return p, nil
}

var (
	// notYAML matches a JSON array, and the header of a table; yamlName the line that the YAML of a plan has.
	notYAML  = regexp.MustCompile(`(?im)\A\s*\[|(^|[,;|\t]) *"?name"? *($|[,;|\t])`)
	yamlName = regexp.MustCompile(`(?m)^name *:|\A\s*\{`)
)

//go:embed plans
var shippedPlanFiles embed.FS

// shippedPlans returns the plans that every bank has, until it stores its own under the same names.
var shippedPlans = sync.OnceValue(func() (all []journal.Plan) {
	files, _ := shippedPlanFiles.ReadDir("plans")
	for _, file := range files {
		text, _ := shippedPlanFiles.ReadFile("plans/" + file.Name())
		read, err := ReadPlan(text)
		plan, invalid := storedPlan(&read, func(uint32) bool { return false })
		if err := errors.Join(err, invalid); err != nil {
			panic(err) // a test reads them
		}
		all = append(all, plan)
	}
	return all
})

// storedPlan checks a plan and converts it for the journal. known reports whether a partner exists.
func storedPlan(p *Plan, known func(partner uint32) bool) (journal.Plan, error) {
	// A plan's shares, weights and classes follow the rules of a policy.
	asPolicy := PolicyRequest{Shares: p.Shares, Weights: p.Weights, Closed: p.Closed, RedirectShare: p.RedirectShare}
	asPolicy.LineWaitMaxSeconds = new(int(p.LineWaitMaxSeconds))
	put, err := policyCommand(&asPolicy, known)
	if err != nil {
		return journal.Plan{}, err
	}
	out := journal.Plan{Name: p.Name, Description: p.Description, RedirectShare: uint16(put.RedirectShare), Workers: p.Workers}
	out.LineWaitMax = journal.Millis(put.GetLineWaitMaxMs())
	for class := range gate.Class(gate.Classes) {
		_, out.HasShare[class] = p.Shares[class.String()]
		out.Shares[class], out.Closed[class] = uint16(put.Shares[class]), put.Closed>>class&1 != 0
	}
	for name, weight := range p.Weights { // a weight of 1 is left out of a policy, but replaces another in a plan
		if partner, _ := strconv.ParseUint(name, 10, 32); weight == 1 {
			put.Weights = append(put.Weights, &command.Weight{Partner: uint32(partner), Hundredths: journal.WeightUnit})
		}
	}
	for _, w := range put.Weights {
		out.Weights = append(out.Weights, journal.Weight{Partner: journal.PartnerID(w.Partner), Hundredths: w.Hundredths})
	}
	slices.SortFunc(out.Weights, func(a, b journal.Weight) int { return int(int64(a.Partner) - int64(b.Partner)) })
	if level := slices.Index(Levels[:], p.Level); level >= 0 {
		out.Level = uint32(level)
	} else if p.Level != "" {
		return out, api.Invalid("problem.plan-level", "value", api.Quote(p.Level))
	}
	for out.Advice.String() != p.Advice {
		if out.Advice++; out.Advice > journal.AdviceFull {
			return out, api.Invalid("problem.plan-advice", "value", api.Quote(p.Advice))
		}
	}
	if p.NoticeEn != "" || p.NoticeZh != "" {
		out.Notice, err = checkedNotice(p.NoticeEn, p.NoticeZh)
		if err != nil {
			return out, err
		}
	}
	limits := journal.DefaultLimits()
	if err := out.Check(&limits); err != nil {
		return out, api.Invalid("problem.plan", "error", err)
	}
	return out, nil
}

// planOf is the reverse of Plan.stored.
func planOf(p *journal.Plan) Plan {
	out := Plan{Name: p.Name, Description: p.Description, Workers: p.Workers, Advice: p.Advice.String(), Shares: map[string]float64{}, Weights: map[string]float64{}}
	out.LineWaitMaxSeconds = uint32(p.LineWaitMax / 1000)
	out.NoticeEn = p.Notice.English
	out.NoticeZh = p.Notice.Chinese
	for class := range gate.Class(gate.Classes) {
		if p.HasShare[class] {
			out.Shares[class.String()] = float64(p.Shares[class]) / journal.ShareWhole
		}
		if p.Closed[class] {
			out.Closed = append(out.Closed, class.String())
		}
	}
	for _, w := range p.Weights {
		out.Weights[fmt.Sprint(w.Partner)] = float64(w.Hundredths) / journal.WeightUnit
	}
	if p.RedirectShare != 0 {
		out.RedirectShare = new(float64(p.RedirectShare) / journal.ShareWhole)
	}
	if p.Level != journal.LevelNormal {
		out.Level = LevelName(p.Level)
	}
	return out
}
