package report

import "fmt"

// BookLater follows customers whose payments have bookBy. Each list has, for each second since the load began, how many had
// reached a stage by its end. All have the same length, which is not zero.
type BookLater struct {
	Came        []int64 `json:"came"`
	Confirmed   []int64 `json:"confirmed"` // were told that the payment is accepted or paid
	Paid        []int64 `json:"paid"`
	PaidWithout []int64 `json:"paidWithout"` // the same customers at another bank, without bookBy
}

func (r *Result) bookLaterSection() section {
	return section{ID: "book-later", Title: "Who came, confirmed and paid", Pictures: r.bookLaterPictures()}
}

func (r *Result) bookLaterPictures() (all []*picture) {
	for i := range r.Phases {
		if p := &r.Phases[i]; p.BookLater != nil {
			all = append(all, p.bookLaterPicture())
		}
	}
	return all
}

func (p *Phase) bookLaterPicture() *picture {
	b := p.BookLater
	line := func(name string, counts []int64, hue, pattern int) *series {
		points := overTime(len(counts), func(i int) float64 { return float64(counts[i]) })
		return &series{name: name, points: points, hue: hues()[hue], dashes: dashes(pattern), width: 2}
	}
	last := len(b.Came) - 1
	return &picture{
		Name: fileName(p.Name) + ".svg", Title: p.What,
		Alt: fmt.Sprintf("%s customers came, %s confirmed and %s paid. Without bookBy, %s paid.",
			grouped(b.Came[last]), grouped(b.Confirmed[last]), grouped(b.Paid[last]), grouped(b.PaidWithout[last])),
		Caption: "The gap between confirmed and paid is the backlog.",
		unit:    "customers so far",
		height:  timelineHeight,
		draw: drawTimeline(len(b.Came), []*series{
			line("came", b.Came, grey, 0), line("confirmed", b.Confirmed, blue, 1), line("paid", b.Paid, green, 0),
			line("paid without\nbookBy", b.PaidWithout, red, 2),
		}),
	}
}
