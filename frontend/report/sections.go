package report

import (
	"strconv"
	"strings"
	"time"

	"netbank/cluster/journal"
)

// sections lists the sections in their order. A function returns nil if the report has nothing for it.
var sections = []func(*Report, words) *section{
	summary, amounts, days, channels, causes, denials, partners, campaigns, refusals, waits, latency, availability, busiestDay,
}

func (r *Report) document(l Language) *document {
	w := words{l}
	d := &document{words: w, Title: w.f("title", r.From.Format(w.T("month-layout")))}
	scope, status := w.T("whole-bank"), w.T("status.closed")
	if p := r.Partner; p != nil {
		scope = w.f("partner-name", p.Name, p.ID)
	}
	bank := r.Bank
	if l == Chinese && r.ChineseBank != "" {
		bank = r.ChineseBank
	}
	if d.Subject = scope; bank != "" {
		d.Subject = bank + " · " + scope
	}
	if !r.Closed {
		status = w.T("status.open")
		d.Notices = append(d.Notices, w.f("notice.open", moment(r.AsOf).Text))
	}
	if r.CountedSince.After(r.From) {
		d.Notices = append(d.Notices, w.f("notice.partial", moment(r.CountedSince).Text))
	}
	if r.waitsBeganLate() {
		d.Notices = append(d.Notices, w.f("notice.waits", moment(r.Waits.Since).Text))
	}
	d.Facts = []figure{
		{Label: w.T("period"), Value: label(r.From.Format(time.DateOnly) + " – " + r.To.Add(-time.Second).Format(time.DateOnly))},
		{Label: w.T("status"), Value: label(status)},
		{Label: w.T("time-zone"), Value: label("UTC" + r.From.Format("-07:00"))},
		{Label: w.T("counted-since"), Value: moment(r.CountedSince)},
	}
	for _, of := range sections {
		if s := of(r, w); s != nil {
			s.Title = w.T(s.ID)
			d.Sections = append(d.Sections, s)
		}
	}
	return d
}

func summary(r *Report, w words) *section {
	t := &r.Total
	s := &section{ID: "summary", Notes: w.all("summary.rates summary.requests summary.counting"), Figures: []figure{
		{w.T("success"), percent(t.SuccessRate), w.f("summary.of", count(t.Ended).Text)},
		{w.T("bank-success"), percent(t.BankSuccessRate), w.f("summary.of-bank", count(t.Settled+t.Technical+t.HeldUp).Text)},
		{w.T("request-success"), percent(t.RequestSuccessRate), w.f("summary.of-requests", count(t.Ended+t.NotCreated).Text)},
		{w.T("group.settled"), count(t.Settled), w.f("summary.created", count(t.Created).Text)},
		{w.T("availability"), percent(r.Availability.Rate), w.f("summary.unavailable", count(r.Availability.Unavailable).Text)},
	}}
	if r.Waits != nil && r.Waits.Count > 0 {
		median := r.Waits.Percentiles[0]
		s.Figures = append(s.Figures, figure{w.T("summary.wait"), label(median.limit()), w.f("summary.waited", count(r.Waits.Count).Text)})
	}
	peak := func(key string, p *Peak) {
		if p != nil {
			s.Figures = append(s.Figures, figure{w.T(key), count(p.Count), moment(p.Minute).Text})
		}
	}
	peak("peak-offered", r.PeakOffered)
	peak("peak-settled", r.PeakSettled)
	return s
}

// outcomesTable begins a table whose rows are added with addOutcomes.
func outcomesTable(w words, caption, first string) *table {
	const columns = " success bank-success created group.settled group.technical group.held-up group.business group.abandoned refused request-success"
	return &table{Caption: caption, Columns: w.all(first + columns)}
}

func (t *table) addOutcomes(o *Outcomes, first ...cell) {
	t.Rows = append(t.Rows, append(first, percent(o.SuccessRate), percent(o.BankSuccessRate), count(o.Created),
		count(o.Settled), count(o.Technical), count(o.HeldUp), count(o.Business), count(o.Abandoned), count(o.Refusals), percent(o.RequestSuccessRate)))
}

// addByChannel adds a row that ends with channelColumns.
func (t *table) addByChannel(c Count, first ...cell) {
	t.Rows = append(t.Rows, append(first, count(c.Redirect), count(c.Debit), count(c.Refund)))
}

const channelColumns = " channel.redirect channel.debit channel.refund"

// outcomesChart begins a chart whose columns are added with addOutcomes.
func outcomesChart(w words, title string) *chart {
	return newChart(bars, title, w.all("group.settled group.technical group.held-up group.business group.abandoned"), "green", "red", "amber", "purple", "grey")
}

func (c *chart) addOutcomes(at string, o *Outcomes) {
	c.addCounts(at, o.Settled, o.Technical, o.HeldUp, o.Business, o.Abandoned)
}

// dayNumber returns the day of the month of a date.
func dayNumber(date string) string {
	return strings.TrimPrefix(date[strings.LastIndexByte(date, '-')+1:], "0")
}

func days(r *Report, w words) *section {
	t, ended := outcomesTable(w, w.T("days.table"), "day"), outcomesChart(w, w.T("days.ended"))
	rates := newChart(lines, w.T("days.rates"), w.all("bank-success success"), "blue", "purple")
	for i := range r.Days {
		d := &r.Days[i]
		t.addOutcomes(&d.Outcomes, label(d.Date))
		ended.addOutcomes(dayNumber(d.Date), &d.Outcomes)
		rates.add(dayNumber(d.Date), d.BankSuccessRate, d.SuccessRate)
	}
	t.Long = true
	return &section{ID: "days", Charts: []*chart{ended, rates}, Tables: []*table{t}}
}

func channels(r *Report, w words) *section {
	t := outcomesTable(w, w.T("channels.table"), "channel")
	for i := range r.Channels {
		t.addOutcomes(&r.Channels[i].Outcomes, label(w.T("channel."+r.Channels[i].Channel)))
	}
	t.addOutcomes(&r.Total, label(w.T("all")))
	return &section{ID: "channels", Tables: []*table{t}}
}

func causes(r *Report, w words) *section {
	t := &table{Caption: w.T("causes.table"), Columns: w.all("cause group all share" + channelColumns)}
	for _, c := range r.Causes {
		key := "cause." + c.Cause
		if r.Partner != nil && c.Cause == journal.CauseDeclined.String() {
			key = "causes.declined-for-partner"
		}
		if n := c.Count.Count; n > 0 {
			t.addByChannel(c.Count, label(w.T(key)), label(w.T("group."+c.Group)), count(n), percent(ratio(n, r.Total.Ended)))
		}
	}
	if len(t.Rows) == 0 {
		return &section{ID: "causes", Notes: w.all("causes.none")}
	}
	return &section{ID: "causes", Tables: []*table{t}, Notes: w.all("causes.held-up")}
}

func denials(r *Report, w words) *section {
	d := r.Denials
	if d == (Denials{}) {
		return nil
	}
	s := &section{ID: "denials", Figures: []figure{
		{Label: w.T("denials.payments"), Value: count(d.Payments)},
		{Label: w.T("denials.debits"), Value: count(d.Debits)},
		{Label: w.T("denials.consents"), Value: count(d.Consents)},
	}}
	if r.Partner == nil {
		s.Figures = append(s.Figures, figure{Label: w.T("denials.passkeys"), Value: count(d.Passkeys)})
	}
	return s
}

func partners(r *Report, w words) *section {
	if len(r.Partners) == 0 {
		return nil
	}
	t, refused := outcomesTable(w, w.T("partners.table"), "partner partner-id"), uint64(0)
	for i := range r.Partners {
		p := &r.Partners[i]
		id := strconv.FormatUint(uint64(p.ID), 10)
		t.addOutcomes(&p.Outcomes, name(p.Name), cell{Text: id, Raw: id, Number: true})
		refused += p.Refusals
	}
	s := &section{ID: "partners", Tables: []*table{t}}
	if refused < r.Total.Refusals {
		s.Notes = []string{w.f("partners.unknown", count(r.Total.Refusals-refused).Text)}
	}
	return s
}

func refusals(r *Report, w words) *section {
	if r.Refusals.Count == 0 {
		return &section{ID: "refusals", Notes: w.all("refusals.none")}
	}
	t := &table{Caption: w.T("refusals.table"), Columns: w.all("reason all" + channelColumns)}
	for _, reason := range r.Refusals.Reasons {
		t.addByChannel(reason.Count, label(w.T("refusal."+reason.Reason)), count(reason.Count.Count))
	}
	return &section{ID: "refusals", Tables: []*table{t}, Notes: w.all("refusals.note"), Figures: []figure{
		{Label: w.T("refused"), Value: count(r.Refusals.Count)}, {Label: w.T("refusals.not-created"), Value: count(r.Refusals.NotCreated)},
	}}
}

func latency(r *Report, w words) *section {
	l := &r.Latency
	if l.MeanMs == nil {
		return &section{ID: "latency", Notes: w.all("latency.none")}
	}
	s := &section{ID: "latency"}
	s.addHistogram(w, l, "payments")
	return s
}

// addHistogram adds the figures, the table and the note of times, of which there must be some. counted is the key of what has taken them.
func (s *section) addHistogram(w words, l *Latency, counted string) {
	s.Notes = w.all(s.ID + ".note")
	s.Figures = append(s.Figures, figure{Label: w.T("latency.mean"), Value: label(duration(*l.MeanMs))})
	for _, p := range l.Percentiles {
		f := figure{Label: w.f("latency.percentile", p.Percentile), Value: label(p.limit())}
		if p.AboveMs > 0 && p.AtMostMs != nil {
			f.Note = w.f("latency.above", duration(float64(p.AboveMs)))
		}
		s.Figures = append(s.Figures, f)
	}
	t := &table{Caption: w.T(s.ID + ".table"), Columns: w.all(s.ID + " " + counted + " share latency.cumulative"), Long: true}
	var below uint64
	for _, b := range l.Buckets {
		below += b.Count
		if b.Count > 0 {
			t.Rows = append(t.Rows, []cell{label(b.String()), count(b.Count), percent(ratio(b.Count, l.Count)), percent(ratio(below, l.Count))})
		}
	}
	s.Tables = []*table{t}
}

func availability(r *Report, w words) *section {
	const conditions = "minutes.busy minutes.unavailable minutes.planned"
	t := &table{Caption: w.T("availability.table"), Columns: w.all("day availability minutes.open " + conditions + " minutes.unrecorded")}
	c := newChart(bars, w.T("availability.chart"), w.all(conditions), "amber", "red", "blue")
	row := func(first string, a *Availability) {
		t.Rows = append(t.Rows, []cell{label(first), percent(a.Rate), count(a.Open), count(a.Busy), count(a.Unavailable), count(a.Planned), count(a.Unrecorded)})
	}
	for i := range r.Days {
		d, a := &r.Days[i], &r.Days[i].Availability
		if c.addCounts(dayNumber(d.Date), a.Busy, a.Unavailable, a.Planned); a.Busy+a.Unavailable+a.Planned > 0 {
			row(d.Date, a)
		}
	}
	row(w.T("whole-month"), &r.Availability)
	return &section{ID: "availability", Charts: []*chart{c}, Tables: []*table{t}, Notes: w.all("availability.note")}
}

func busiestDay(r *Report, w words) *section {
	day := r.BusiestDay
	if day == nil {
		return nil
	}
	if len(day.Hours) == 0 {
		return &section{ID: "busiest", Notes: []string{w.f("busiest.day", day.Date), w.T("busiest.deleted")}}
	}
	t, c := outcomesTable(w, w.f("busiest.table", day.Date), "hour"), outcomesChart(w, w.f("busiest.chart", day.Date))
	for i := range day.Hours {
		h := &day.Hours[i]
		t.addOutcomes(&h.Outcomes, label(h.Start.Format("15:04")))
		c.addOutcomes(strconv.Itoa(h.Start.Hour()), &h.Outcomes)
	}
	t.Long = true
	return &section{ID: "busiest", Charts: []*chart{c}, Tables: []*table{t}, Notes: []string{w.f("busiest.day", day.Date)}}
}
