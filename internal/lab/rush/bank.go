package rush

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"netbank/bench/audit"
	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/bench/people"
	"netbank/cluster/verdict"
	"netbank/frontend/ops"
	"netbank/frontend/report"
	"netbank/internal/agent/config"
	"netbank/internal/lab"
	"netbank/internal/lab/harness"
)

const (
	// visitors is how many of the first demo customers are left for whoever watches, and linked how many of the next have a
	// mandate.
	visitors, linked = 2, 10
	// rateOver is how many of the bank's samples of a second give a rate.
	rateOver    = 5
	readTimeout = 5 * time.Second
	auditWait   = 30 * time.Second
)

// demoBank is the running demo cluster, with its crowd.
type demoBank struct {
	*crowd
	*flow.Partner
	operator  harness.Client
	tokenFile string
	webhooks  *people.Webhooks
	auditor   *audit.Bank
}

// openBank gives a demo cluster its first worker, the core's capacity and some mandates. The caller must call close.
func openBank(ctx context.Context, dir string) (*demoBank, error) {
	d, err := demo.Load(dir)
	if err != nil {
		return nil, err
	}
	b := &demoBank{operator: harness.Client{URL: d.Operator.URL, Timeout: readTimeout}, tokenFile: d.Path(d.Operator.TokenFile)}
	if b.operator.Token, err = config.ReadToken(b.tokenFile); err != nil {
		return nil, err
	}
	if b.auditor, err = audit.NewBank(d); err != nil {
		return nil, err
	}
	if _, err := b.netbank(ctx, "policy", "set", "--core-capacity", strconv.Itoa(coreCapacity), "--reason", "the simulated core", "--yes"); err != nil {
		return nil, err
	}
	if _, err := b.netbank(ctx, "scale", "out", "--to", "1", "--reason", "an ordinary day", "--yes", "--wait", "1m"); err != nil {
		return nil, err
	}
	if b.Partner, err = flow.NewPartner(d, flow.Options{}); err != nil {
		return nil, err
	}
	if b.webhooks, err = people.NewWebhooks(d.Partner.NotificationURI); err != nil {
		return nil, err
	}
	mandates, err := link(ctx, d, b.Partner)
	b.crowd = startCrowd(ctx, d, mandates)
	if err != nil {
		b.close()
		return nil, err
	}
	return b, nil
}

func (b *demoBank) close() {
	b.crowd.stop()
	b.Partner.Close()
	b.webhooks.Close()
}

// link lets some customers consent to a mandate on the bank's pages, and returns the mandates' IDs.
func link(ctx context.Context, d *demo.Demo, shop *flow.Partner) (ids []string, _ error) {
	site, err := flow.NewSite(d, flow.Options{})
	if err != nil {
		return nil, err
	}
	defer site.Close()
	inbox, err := flow.DemoInbox(d)
	if err != nil {
		return nil, err
	}
	terms := flow.Terms{
		CreditorAccount: "6228480000000000017", CreditorName: "A busy shop", ValidTo: time.Now().AddDate(1, 0, 0).Format(time.DateOnly),
		Currency: "CNY", DebitMax: "100.00", Limits: []flow.Limit{{Period: "day", Amount: "10000.00"}},
	}
	for _, who := range d.Customers[visitors : visitors+linked] {
		m, err := shop.CreateMandate(&terms, "mandate-"+who.Username)
		if err := errors.Join(err, ctx.Err()); err != nil {
			return nil, err
		}
		customer, err := site.NewCustomer(who)
		if err != nil {
			return nil, err
		}
		customer.Inbox = inbox
		if told, err := customer.Consent(m.Link); err != nil || told != flow.ToldSettled {
			return nil, errors.Join(fmt.Errorf("rush: %s could not consent to a mandate, and was told: %s", who.Username, told), err)
		}
		ids = append(ids, m.MandateID)
	}
	return ids, nil
}

func (b *demoBank) netbank(ctx context.Context, words ...string) (string, error) {
	return lab.Operate(ctx, b.operator.URL, b.tokenFile, words...)
}

func (b *demoBank) cutCore(ctx context.Context, cut bool) error {
	admin := harness.Client{URL: b.demo.Core.Admin, Timeout: readTimeout}
	err := admin.Call(ctx, http.MethodPut, "/faults", map[string]bool{"refuseConnections": cut}, nil)
	if err != nil || !cut {
		return err
	}
	return admin.Call(ctx, http.MethodDelete, "/connections", nil, nil)
}

func (b *demoBank) look(ctx context.Context) (r reading, _ error) {
	var (
		series ops.Series
		scale  ops.Scale
	)
	after := time.Now().Add(-2 * rateOver * time.Second).UTC().Format(time.RFC3339)
	if err := b.operator.Get(ctx, "/api/v1/series?after="+url.QueryEscape(after), &series); err != nil {
		return r, err
	}
	if err := b.operator.Get(ctx, "/api/v1/scale", &scale); err != nil {
		return r, err
	}
	standing, err := b.auditor.Standing(ctx)
	if err != nil {
		return r, err
	}
	if len(series.Samples) == 0 || series.Health == nil {
		return r, errors.New("it has no current figures")
	}
	var sum verdict.Flow
	recent := series.Samples[max(len(series.Samples)-rateOver, 0):]
	for _, s := range recent {
		sum = sum.Plus(s.Flow)
	}
	n := float64(len(recent))
	r = reading{
		level: series.Health.Level, verdict: series.Health.Text, line: recent[len(recent)-1].Line, refused: float64(sum.Refused) / n,
		offered: float64(sum.Offered) / n, settled: float64(sum.Settled) / n, backlog: standing.Backlog.Length,
	}
	if scale.Limit != nil {
		r.bottleneck = *scale.Limit
	}
	for i := range scale.Nodes {
		if w := &scale.Nodes[i]; w.State == ops.NodeUp && w.Ready && w.Serving {
			r.workers++
		}
	}
	return r, nil
}

func (b *demoBank) audit(ctx context.Context) (*audit.Report, error) {
	told, err := b.crowd.finish()
	if err != nil {
		return nil, err
	}
	waiting, cancel := context.WithTimeout(ctx, auditWait)
	defer cancel()
	_ = b.auditor.Await(waiting, false) // what is still unresolved is a finding
	return b.auditor.Collect(ctx, append(told, b.outcomes(told)...), false)
}

// outcomes asks, as the shop would, for each payment whose customer has left without a receipt. If the bank does not tell the end
// of an accepted one, that is a finding.
func (b *demoBank) outcomes(told []audit.Told) (asked []audit.Told) {
	for _, t := range told {
		if t.Source != audit.ByPage || t.Status == "ACSC" {
			continue
		}
		if s, err := b.Status(t.Payment); err == nil {
			asked = append(asked, audit.Told{Payment: t.Payment, Source: audit.ByAPI, Status: s.Status, Version: s.Version})
		}
	}
	return asked
}

func (b *demoBank) report(ctx context.Context) (r report.Report, _ error) {
	var index report.Index
	if err := b.operator.Get(ctx, "/api/v1/reports", &index); err != nil {
		return r, err
	}
	if len(index.Months) == 0 {
		return r, errors.New("the bank has no monthly report")
	}
	err := b.operator.Get(ctx, "/api/v1/reports/"+index.Months[0].String()+"?format=json", &r)
	return r, err
}
