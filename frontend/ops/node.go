package ops

import (
	"cmp"
	"errors"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/internal/statement"
)

// fillFromNode sets the fields that Node stands for. Add none: new handlers read through view.
func (c *Config) fillFromNode() {
	c.Bank = cmp.Or[Bank](c.Bank, c.Node)
	c.Campaigns = cmp.Or[CampaignReader](c.Campaigns, c.Node)
	c.Records = cmp.Or[Records](c.Records, c.Node)
	c.Archive = cmp.Or[Archive](c.Archive, c.Node)
	c.Mandates = cmp.Or[MandateReader](c.Mandates, c.Node)
	c.Partners = cmp.Or[PartnerReader](c.Partners, c.Node)
	c.Search = cmp.Or[Searcher](c.Search, c.Node)
	c.Denials = cmp.Or[DenialReader](c.Denials, c.Node)
	c.Statements = cmp.Or[statement.Journal](c.Statements, c.Node)
	if c.InDoubt == nil {
		c.InDoubt = c.Node.InDoubt
	}
	if !c.Node.Worker() {
		c.Plans = cmp.Or[Planner](c.Plans, c.Node)
		c.Operators = cmp.Or[OperatorReader](c.Operators, c.Node)
	}
}

// viewer is a Bank that can show its journal. Bank itself is released, and cannot gain the method.
type viewer interface {
	View(f func(*journal.Machine)) error
}

var _ viewer = (*cluster.Node)(nil)

// view is cluster.Node.View for handlers. On a worker its error is the answer that names a coordinator to ask.
func (p *port) view(f func(*journal.Machine)) error {
	if node, ok := p.Bank.(viewer); !ok || node.View(f) != nil {
		return p.noJournal("subject.this")
	}
	return nil
}

// catchUp waits until the node's journal has everything that was committed before the call.
func (p *port) catchUp() error {
	err := cluster.ErrWorker
	if p.Records != nil {
		err = p.Records.Current()
	}
	if errors.Is(err, cluster.ErrWorker) {
		return p.noJournal("subject.this")
	}
	return err
}
