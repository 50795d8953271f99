package partner

import (
	"fmt"
	"math"
	"strconv"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// The fields of a notice and of its steps, as bits of order.seen.
const (
	noticeName = 1 << iota
	noticeStart
	noticeEnd
	noticeSteps
	noticeShare
	stepFrom
	stepTps
)

// noticeReader decodes the body of a campaign's notice.
type noticeReader struct {
	fields order
	start  int64
	notice command.NoticeCampaign
}

// readNotice decodes the body of a notice, by the rules of readOrder. Its times are times of day. What depends on the
// present time is left to the journal, which looks at the key first; journal.CheckNotice explains its refusal.
func readNotice(body []byte) (*command.NoticeCampaign, error) {
	r := new(noticeReader)
	if unknown, err := readBody(body, noticeFields, r.member); err != nil {
		return nil, err
	} else if len(unknown) > 0 {
		return nil, unknown[0].refusal()
	}
	for i, name := range []string{"name", "start", "end", "expectedTps"} {
		if r.fields.seen&(1<<i) == 0 {
			return nil, missingField(name)
		}
	}
	switch steps := r.notice.Steps; {
	case len(steps) == 0:
		return nil, badField("expectedTps", "has no steps; give 1 to %d", journal.CampaignSteps)
	case steps[0].FromMs != 0 && steps[0].FromMs != r.start:
		return nil, badField("expectedTps[0].from", "must be the same time as start; you may leave it out")
	}
	r.notice.Steps[0].FromMs = r.start
	return &r.notice, nil
}

func (r *noticeReader) member(s *scanner, name []byte) error {
	switch string(name) {
	case "name":
		return r.fields.text(s, noticeName, "name", nameMax, &r.notice.Name)
	case "start":
		return r.fields.instant(s, noticeStart, "start", &r.start)
	case "end":
		return r.fields.instant(s, noticeEnd, "end", &r.notice.EndMs)
	case "expectedMandateShare":
		share, err := r.fields.number(s, noticeShare, "expectedMandateShare", 1)
		r.notice.MandateShare = uint32(math.Round(share * journal.ShareWhole))
		return err
	case "expectedTps":
		if r.fields.seen&noticeSteps != 0 {
			return badField("expectedTps", "is given twice")
		}
		if r.fields.seen |= noticeSteps; s.peek() != '[' {
			return badField("expectedTps", "must be an array of 1 to %d steps, each with from and tps", journal.CampaignSteps)
		}
		return s.array(r.step)
	}
	return s.unknown(name)
}

func (r *noticeReader) step(s *scanner) error {
	index := len(r.notice.Steps)
	at := fmt.Sprintf("expectedTps[%d]", index)
	switch {
	case index == journal.CampaignSteps:
		return badField("expectedTps", "has more than %d steps; join some", journal.CampaignSteps)
	case s.peek() != '{':
		return badField(at, "must be an object with from and tps")
	}
	var fields order
	step := new(command.CampaignStep)
	err := s.object(func(s *scanner, name []byte) error {
		switch string(name) {
		case "from":
			return fields.instant(s, stepFrom, at+".from", &step.FromMs)
		case "tps":
			tps, err := fields.number(s, stepTps, at+".tps", journal.RateMax)
			if step.Tps = uint32(tps); err == nil && float64(step.Tps) != tps {
				return badField(at+".tps", "is %g; give whole payments a second", tps)
			}
			return err
		}
		return s.unknown(name)
	})
	r.notice.Steps = append(r.notice.Steps, step)
	switch {
	case err != nil:
		return err
	case fields.seen&stepTps == 0:
		return missingField(at + ".tps")
	case fields.seen&stepFrom == 0 && index > 0:
		return missingField(at + ".from")
	}
	return nil
}

// instant reads an RFC 3339 time, as milliseconds since 1970.
func (o *order) instant(s *scanner, field uint32, name string, into *int64) error {
	const want = "is not an RFC 3339 time such as 2026-11-11T00:00:00+08:00"
	var text string
	if s.peek() != '"' {
		return badField(name, want)
	}
	if err := o.text(s, field, name, timeMax, &text); err != nil {
		return err
	}
	at, err := parseTime(text)
	if err != nil {
		return badField(name, want)
	}
	*into = max(at.UnixMilli(), 1)
	return nil
}

// number reads a number from 0 to most.
func (o *order) number(s *scanner, field uint32, name string, most int) (float64, error) {
	if o.seen&field != 0 {
		return 0, badField(name, "is given twice")
	}
	if o.seen |= field; s.peek() != '0' {
		return 0, badField(name, "must be a number from 0 to %d, without quotes", most)
	}
	text, err := s.json.ReadValue()
	if err != nil {
		return 0, errJSON
	}
	value, err := strconv.ParseFloat(string(text), 64)
	if err != nil || value < 0 || value > float64(most) {
		return 0, badField(name, "is %.24s; give a number from 0 to %d", []byte(text), most)
	}
	return value, nil
}
