package report

import (
	"fmt"
	"strconv"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

const (
	expansionName = "expansion.svg"
	// expansionSmoothing is over how many seconds the plot averages, because chance moves a single second's count by a third.
	expansionSmoothing = 5
)

// Expansion is a rush in which an operator adds workers to a bank of one node.
type Expansion struct {
	// NodePercents has each node's share of one processor, which stands for a machine. The first is that of the coordinator.
	NodePercents  []int        `json:"nodePercents"`
	CommandSecond int          `json:"commandSecond"` // since the rush began
	Timeline      []RushSecond `json:"timeline"`
}

// Nodes describes the nodes, such as "70 + 25 + 25 % of a processor".
func (e *Expansion) Nodes() string {
	var shares []string
	for _, percent := range e.NodePercents {
		shares = append(shares, strconv.Itoa(percent))
	}
	return strings.Join(shares, " + ") + " % of a processor"
}

// smoothed returns for each second the mean of the settled payments in those that end with it.
func (e *Expansion) smoothed() plotter.XYs {
	points := plotter.XYs{{}}
	for i := range e.Timeline {
		var sum int64
		for _, s := range e.Timeline[max(i+1-expansionSmoothing, 0) : i+1] {
			sum += s.Settled
		}
		points = append(points, plotter.XY{X: float64(i + 1), Y: float64(sum) / expansionSmoothing})
	}
	return points
}

func (r *Result) expansionSection() section {
	s := section{ID: "expansion", Title: "Payments during a scale-out"}
	if p := r.expansionPicture(); p != nil {
		s.Pictures = []*picture{p}
	}
	for i := range r.Phases {
		if p := &r.Phases[i]; p.Expansion != nil {
			s.List = append(s.List, fmt.Sprintf("The %s nodes have %s. Each share stands for a machine.", p.Name, p.Expansion.Nodes()))
		}
	}
	return s
}

func (r *Result) expansionPicture() *picture {
	var all []*series
	var last *Expansion
	for i := range r.Phases {
		p := &r.Phases[i]
		if p.Expansion == nil {
			continue
		}
		last = p.Expansion
		all = append(all, &series{name: p.Name + "\nnodes", points: last.smoothed(), hue: hues()[len(all)%grey], dashes: dashes(len(all)), width: 2})
	}
	if last == nil {
		return nil
	}
	return &picture{
		Name: expansionName, Title: "From one node to three, in a rush",
		Alt:     fmt.Sprintf("Settled payments over time. An operator adds the workers at second %d.", last.CommandSecond),
		Caption: fmt.Sprintf("Each point is the mean of the %d seconds before it.", expansionSmoothing),
		unit:    "payments by password per second",
		height:  timelineHeight,
		draw: func(c draw.Canvas, _ bool) {
			a := axes()
			a.X.Label.Text = "seconds"
			a.X.Tick.Marker = numberTicks{}
			for _, s := range all {
				a.Add(s)
			}
			a.Y.Max = max(1, 1.05*a.Y.Max)
			a.Add(marker{x: float64(last.CommandSecond), text: "scale out"}, endLabels(all))
			a.Draw(c)
		},
	}
}

// marker is a vertical line, with a text to the left of its top.
type marker struct {
	x    float64
	text string
}

func (m marker) Plot(c draw.Canvas, p *plot.Plot) {
	toX, _ := p.Transforms(&c)
	x := toX(m.x)
	c.StrokeLine2(draw.LineStyle{Color: inkColor(), Width: 1}, x, c.Min.Y, x, c.Max.Y)
	style := words(inkColor(), false)
	style.XAlign = draw.XRight
	c.FillText(style, vg.Point{X: x - labelGap, Y: c.Max.Y - fontSize/2}, m.text)
}
