package banktest

import (
	"testing"
	"time"

	"netbank/bench/flow"
)

func feedOf(b *Bank, partner *flow.Partner) flow.Capacity {
	b.T.Helper()
	feed, err := partner.Capacity()
	must(b.T, err)
	return feed
}

func TestFeed_APlanDoesNotHideADeadCore(t *testing.T) {
	Run(t, func(b *Bank) {
		activate(b, 0, "spare-core --for 1h")
		time.Sleep(3 * time.Second) // until the archive is current
		busy := flow.Channels{Redirect: flow.AdviceBusy, BookLater: flow.AdviceBusy, Express: flow.AdviceBusy}
		if feed := feedOf(b, b.Partner); feed.Advice != flow.AdviceBusy || feed.Channels != busy || feed.AdviceUntil.IsZero() {
			t.Errorf("with a core: %+v", feed)
		}
		b.Core.Kill()
		time.Sleep(20 * time.Second)
		onlyLater := flow.Channels{Redirect: flow.AdviceFull, BookLater: flow.AdviceBusy, Express: flow.AdviceFull}
		if feed := feedOf(b, b.Partner); feed.Advice != flow.AdviceFull || feed.Channels != onlyLater || !feed.AdviceUntil.IsZero() {
			t.Errorf("without a core: %+v", feed)
		}
	}, "--book-later=4h")
}
