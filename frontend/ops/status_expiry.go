package ops

import (
	"strconv"
	"time"

	"netbank/cluster/expiry"
	"netbank/cluster/phrase"
	"netbank/frontend/money"
	"netbank/frontend/ops/internal/api"
)

// expiriesAdvised is how many of the things that end soon get a sentence of advice.
const expiriesAdvised = 12

// expiryAdvice says of each item what happens at its end, and what to do.
func expiryAdvice(items []expiry.Item) (all sentences) {
	for _, item := range items {
		if item.Kind == expiry.Certificate || item.Kind == expiry.NodeCertificate || item.Kind == expiry.ClusterAuthority {
			continue // the advice of this node and of the cluster has these
		}
		if item.Kind == expiry.JoinToken && time.Until(item.Expires) > 24*time.Hour { // none lasts more than a week
			continue
		}
		advice := explainExpiry(item)
		if len(item.Nodes) > 0 {
			advice = phrase.New("expiry.at", "nodes", api.NodesOf(item.Nodes), "text", advice)
		}
		all = append(all, advice)
	}
	if more := len(all) - expiriesAdvised; more > 0 {
		all = append(all[:expiriesAdvised], phrase.New("expiry.more", "n", more))
	}
	return all
}

func explainExpiry(item expiry.Item) *phrase.Phrase {
	tense := "expires"
	if time.Until(item.Expires) <= 0 {
		tense = "expired"
	}
	ends := phrase.New("expiry."+tense, "time", item.Expires)
	switch item.Kind {
	case expiry.Authority:
		return phrase.New("expiry.authority", "name", strconv.Quote(item.Name), "file", item.File, "ends", ends)
	case expiry.Client:
		return phrase.New("expiry.client", "name", strconv.Quote(item.Name), "ends", ends)
	case expiry.Partner:
		return phrase.New("expiry.partner", "partner", item.Name, "ends", ends)
	case expiry.JoinToken:
		return phrase.New("expiry.join-token", "role", item.Name, "ends", ends)
	case expiry.Mandates:
		return phrase.New("expiry.mandates", "count", money.Grouped(int64(item.Count)), "day", item.Name)
	}
	return phrase.Untranslated(string(item.Kind) + " " + item.Name + " " + ends.Text) // from a newer node
}
