package imports

import (
	"fmt"
	"slices"

	"netbank/cluster/journal"
	"netbank/frontend/partner/callback"
)

// addressesPerView keeps a look at the journal brief, because nothing is applied meanwhile.
const addressesPerView = 1000

// warnOfWithheldWebhooks returns a warning if notification addresses that are in use would not be registered any more, or nil.
func (p *Importer) warnOfWithheldWebhooks(old *journal.Partner, uris []string) error {
	before, _ := callback.ParseAll(old.NotificationURIs) // what cannot be parsed gets no webhooks either
	after, _ := callback.ParseAll(uris)
	dropped := func(uri string) bool { return before.Check(uri) == nil && after.Check(uri) != nil }
	if !slices.ContainsFunc(old.NotificationURIs, dropped) {
		return nil
	}
	mandates := countAddresses(p, old.ID, (*journal.Machine).MandateAddresses, dropped)
	payments := countAddresses(p, old.ID, (*journal.Machine).PaymentAddresses, dropped)
	waiting := countAddresses(p, old.ID, noticeAddresses, dropped)
	if mandates+payments+waiting == 0 {
		return nil
	}
	return fmt.Errorf("partner %d loses notificationURIs that are in use (mandates: %d, open payments: %d, waiting webhooks: %d), "+
		"so those webhooks are withheld; to have them sent, keep the old addresses in the line", old.ID, mandates, payments, waiting)
}

// addressPager reads at most max addresses after a position. next is 0 at the end.
type addressPager[P uint32 | uint64] func(m *journal.Machine, partner journal.PartnerID, from P, max uint32) (uris []string, next P)

func countAddresses[P uint32 | uint64](p *Importer, partner journal.PartnerID, read addressPager[P], matches func(string) bool) (n int) {
	var position P
	for {
		var page []string
		seen := p.view(func(m *journal.Machine) { page, position = read(m, partner, position, addressesPerView) })
		for _, uri := range page {
			if matches(uri) {
				n++
			}
		}
		if !seen || position == 0 {
			return n
		}
	}
}

// noticeAddresses is the addressPager of undelivered notices.
func noticeAddresses(m *journal.Machine, partner journal.PartnerID, from uint64, max uint32) (uris []string, next uint64) {
	for _, n := range m.Notices(partner, from, int(max)) {
		if n.Mandate != 0 {
			mandate, _ := m.Mandate(n.Payment)
			uris = append(uris, mandate.NotificationURI)
		} else {
			payment, _ := m.Payment(n.Payment)
			uris = append(uris, payment.NotificationURI)
		}
		next = n.Sequence
	}
	return uris, next
}
