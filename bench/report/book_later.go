package report

import (
	"fmt"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// BookLater follows customers whose payments have bookBy. Each list has, for each second since the load began, how many had
// reached a stage by its end. All have the same length, which is not zero.
type BookLater struct {
	Came        []int64 `json:"came"`
	Confirmed   []int64 `json:"confirmed"` // were told that the payment is accepted or paid
	Paid        []int64 `json:"paid"`
	PaidWithout []int64 `json:"paidWithout"`     // the same customers at another bank, without bookBy
	Sales       []Sale  `json:"sales,omitempty"` // the same sale at each bank; none in an outage
}

// Sale is what the customers of a sale have met at one bank. Its figures count all who came, also those who left unpaid.
type Sale struct {
	Name              string  `json:"name"`
	PaidPercent       float64 `json:"paidPercent"`
	StayMedianSeconds float64 `json:"stayMedianSeconds"`
	StayP95Seconds    float64 `json:"stayP95Seconds"`
}

func (r *Result) bookLaterSection() section {
	return section{ID: "book-later", Title: "Who came, confirmed and paid", Pictures: r.bookLaterPictures()}
}

func (r *Result) bookLaterPictures() (all []*picture) {
	for i := range r.Phases {
		p := &r.Phases[i]
		if p.BookLater == nil {
			continue
		}
		if len(p.BookLater.Sales) > 0 {
			all = append(all, p.salesPicture())
		}
		all = append(all, p.bookLaterPicture())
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

// salesPicture has a bar for each bank and figure: the figures side by side, or one below the other on a narrow screen.
func (p *Phase) salesPicture() *picture {
	const rowHeight = 24
	sales := p.BookLater.Sales
	longest := 1.
	var alt []string
	for _, s := range sales {
		longest = max(longest, s.StayP95Seconds)
		alt = append(alt, fmt.Sprintf("%s: %.0f %% paid, and the median stay was %.0f s", s.Name, s.PaidPercent, s.StayMedianSeconds))
	}
	figures := []struct {
		title, unit string
		full        float64 // the value of the longest possible bar
		of          func(Sale) float64
	}{
		{"paid, of all who came", "%", 100, func(s Sale) float64 { return s.PaidPercent }},
		{"time at the bank, median", "s", longest, func(s Sale) float64 { return s.StayMedianSeconds }},
		{"time at the bank, p95", "s", longest, func(s Sale) float64 { return s.StayP95Seconds }},
	}
	figureHeight := vg.Length(rowHeight * (len(sales) + 1))
	return &picture{
		Name: fileName(p.Name) + "-compared.svg", Title: p.What, Alt: strings.Join(alt, "; ") + ".",
		Caption: "The same customers come to each bank. The times include those who left unpaid.",
		height: func(narrow bool) vg.Length {
			if narrow {
				return vg.Length(len(figures)) * figureHeight
			}
			return figureHeight
		},
		draw: func(c draw.Canvas, narrow bool) {
			const (
				nameRoom  = 110
				valueRoom = 65
			)
			width := (c.Size().X - nameRoom) / vg.Length(len(figures))
			next := vg.Point{X: width}
			if narrow {
				width = c.Size().X - nameRoom
				next = vg.Point{Y: -figureHeight}
			}
			colors := hues()
			corner := vg.Point{X: c.Min.X + nameRoom, Y: c.Max.Y - rowHeight/2}
			for i, f := range figures {
				c.FillText(words(mutedColor(), false), corner, f.title)
				for row, s := range sales {
					y := corner.Y - vg.Length(rowHeight*(row+1))
					h := colors[row%len(colors)]
					if narrow || i == 0 {
						c.FillText(words(h.words, true), vg.Point{X: c.Min.X, Y: y}, s.Name)
					}
					length := (width - valueRoom) * vg.Length(f.of(s)/f.full)
					block(c, corner.X, y-rowHeight/3, length, 2*rowHeight/3, h, 0)
					c.FillText(words(inkColor(), true), vg.Point{X: corner.X + length + labelGap, Y: y}, fmt.Sprintf("%.0f %s", f.of(s), f.unit))
				}
				corner = corner.Add(next)
			}
		},
	}
}
