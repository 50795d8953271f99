package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/cluster/stream/wire"
)

// campaignsInReply is how many campaigns a worker gets in one reply, so that the largest ones fit into a frame.
const campaignsInReply = 128

// ErrNoCampaigns means that the cluster takes no campaigns yet.
var ErrNoCampaigns = fmt.Errorf("cluster: %w", phrase.Error("node.no-campaigns"))

// Campaigns returns the campaigns that a query selects, by ID, with everything that was committed before the call. It works
// on every node. If no leader confirms them, ErrStale accompanies them as last seen. The other errors are ErrNoCampaigns and
// ErrUnavailable.
func (n *Node) Campaigns(q journal.CampaignQuery) ([]journal.Campaign, error) {
	current := n.upToDate()
	all, err := n.reader.campaigns(q)
	if err == nil && !current {
		err = ErrStale
	}
	return all, err
}

// CampaignsSeen is Campaigns as far as this node knows them. It needs no leader.
func (n *Node) CampaignsSeen(q journal.CampaignQuery) ([]journal.Campaign, error) {
	return n.reader.campaigns(q)
}

func (r localReader) campaigns(q journal.CampaignQuery) (all []journal.Campaign, _ error) {
	var possible bool
	if r.n.log.View(func(m *journal.Machine) { all, possible = m.FindCampaigns(q) }); !possible {
		return nil, ErrNoCampaigns
	}
	return all, nil
}

func (r *remoteReader) campaigns(q journal.CampaignQuery) (all []journal.Campaign, _ error) {
	for after := []byte(nil); ; after = all[len(all)-1].ID[:] {
		t, err := r.request(&wire.Ask{What: wire.What_WHAT_CAMPAIGNS, Campaigns: encodeCampaignQuery(q, after)})
		if err != nil {
			return nil, err
		}
		if !t.Found {
			return nil, ErrNoCampaigns
		}
		for _, encoded := range t.Campaigns {
			c, err := journal.DecodeCampaign(encoded)
			if err != nil || bytes.Compare(c.ID[:], after) <= 0 {
				return nil, errors.Join(ErrUnavailable, err)
			}
			all = append(all, c)
		}
		if len(t.Campaigns) < campaignsInReply {
			return all, nil
		}
	}
}

func encodeCampaignQuery(q journal.CampaignQuery, after []byte) *wire.Campaigns {
	return &wire.Campaigns{Partner: uint32(q.Partner), Id: q.ID[:], FromMs: int64(q.From), ToMs: int64(q.To), After: after}
}

func decodeCampaignQuery(w *wire.Campaigns) journal.CampaignQuery {
	q := journal.CampaignQuery{Partner: journal.PartnerID(w.GetPartner()), From: journal.Millis(w.GetFromMs()), To: journal.Millis(w.GetToMs())}
	copy(q.ID[:], w.GetId())
	return q
}

// campaigns answers a worker's Campaigns.
func (r *readSession) campaigns(ask *wire.Campaigns) (encoded [][]byte, possible bool) {
	all, err := r.n.reader.campaigns(decodeCampaignQuery(ask))
	all = slices.DeleteFunc(all, func(c journal.Campaign) bool { return bytes.Compare(c.ID[:], ask.GetAfter()) <= 0 })
	for i := range all[:min(len(all), campaignsInReply)] {
		encoded = append(encoded, all[i].Encode())
	}
	return encoded, err == nil
}
