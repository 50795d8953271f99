//go:build slow

package banktest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/internal/lab"
)

func TestFeed_BookLaterIsOpenWithoutACoreOnlyIfThePartnersBookByIsFarEnough(t *testing.T) {
	f := func(within time.Duration, wantState string, wantAccepted bool) {
		Run(t, func(b *Bank) {
			time.Sleep(3 * time.Second) // until the archive is current
			b.Core.Kill()
			time.Sleep(70 * time.Second)
			created := b.createBookBy("order", within)
			state := feedOf(b, b.Partner).Channels.BookLater
			told, _ := b.Customer(0).Pay(created.Link, false)
			if state != wantState || (told == flow.ToldAccepted) != wantAccepted {
				t.Errorf("with a bookBy in %v, the channel is %s and the customer is told %s", within, state, told)
			}
		}, "--book-later=4h")
	}
	f(time.Hour, flow.AdviceOpen, true)
	f(90*time.Second, flow.AdviceFull, false)
}

func TestFeed_AnotherPartnersSaleLeavesAnIdleLaneOpen(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 300)
		b.Dev.Hospital = true
		must(m, b.Dev.Prepare())
		b.Dev.CoreModel = "servers:1"
		b.Open()
		b.Faults(`{"capacity":0.24}`) // 6 a second
		b.Operate(0, []string{"policy", "set", "--core-capacity=6", "--reason=sale", "--yes"})
		file := *b.Demo
		file.Partner = lab.AsHospital(file.Partner)
		hospital := b.NewPartner(&file, "")
		for i := range b.Demo.Customers {
			created, err := b.Partner.Create(Order("sale"), fmt.Sprint("sale-", i))
			must(m, err)
			go b.Customer(i).Pay(created.Link, false)
			time.Sleep(time.Second / 15)
		}
		if feed := feedOf(b, b.Partner); feed.Channels.Redirect != flow.AdviceBusy {
			t.Errorf("the partner with the sale reads %+v", feed)
		}
		if feed := feedOf(b, hospital); feed.Advice != flow.AdviceOpen || feed.Channels.Redirect != flow.AdviceOpen {
			t.Errorf("the hospital reads %+v", feed)
		}
	})
}

func TestOutagesBackToBackEndWithTheLast_InTheFeedAndOnThePage(t *testing.T) {
	// The plan maintenance lasts until 11:00. What follows lasts from then, or after a gap, until 12:00.
	f := func(name string, announced bool, gap time.Duration, wantHour int) {
		Simulate(t, func(m Machine) {
			at := func(hour int) time.Time { return time.Date(2026, 4, 14, hour, 0, 0, 0, time.Local) }
			second := at(11).Add(gap).Format(time.RFC3339)
			b := Prepare(m, 1)
			if announced {
				outage := fmt.Sprintf(`{"start":%q,"end":%q,"summary":"New machines"}`, second, at(12).Format(time.RFC3339))
				b.Flags = []string{"--planned-outages=" + b.File("outages.ndjson", outage)}
			}
			b.Open()
			created, err := b.Partner.Create(Order("order"), "order")
			must(m, err)
			begins := at(10).Add(time.Minute)
			activate(b, 0, "maintenance --for 59m --at "+begins.Format(time.RFC3339))
			if !announced {
				b.Operate(0, []string{"plan", "put", b.File("move.yaml", "name: move\nclosed: [confirm, express]\n"), "--reason=work", "--yes"})
				activate(b, 0, fmt.Sprint("move --for ", time.Hour-gap, " --at ", second))
			}
			time.Sleep(time.Until(begins) + time.Second)

			want := at(wantHour)
			if feed := feedOf(b, b.Partner); feed.Outage == nil || !feed.Outage.End.Equal(want) || !feed.AdviceUntil.Equal(want) {
				t.Errorf("%s: the feed has the outage %v, and advises until %v; want %v", name, feed.Outage, feed.AdviceUntil, want)
			}
			customer := b.Customer(0)
			customer.Language = "en"
			page, err := customer.Open(created.Link)
			must(m, err)
			if sentence := "back at " + want.Format("2006-01-02 15:04"); !strings.Contains(string(page.Body), sentence) {
				t.Errorf("%s: the page does not say %q", name, sentence)
			}
		})
	}
	f("two plans", false, 0, 12)
	f("a plan and an announced outage", true, 0, 12)
	f("two plans with a gap", false, 10*time.Minute, 11)
}
