package customer

import (
	"context"
	"encoding/json"
	"image"
	"image/draw"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/makiuchi-d/gozxing"
	"github.com/makiuchi-d/gozxing/qrcode"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/internal/banktest/nodetest"
)

func stepOf(link, name string) string { return strings.Replace(link, "?", "/"+name+"?", 1) }

// scan returns the address in the QR code that this browser gets for a link.
func (v *browser) scan(link string) string {
	t := v.h.t
	t.Helper()
	p := v.get(stepOf(link, "qr"))
	p.want(t, 200, "<svg")
	const scale = 4
	number := func(text string) int { n, _ := strconv.Atoi(text); return n * scale }
	size := number(regexp.MustCompile(`viewBox="0 0 (\d+)`).FindStringSubmatch(p.body)[1])
	picture := image.NewGray(image.Rect(0, 0, size, size))
	draw.Draw(picture, picture.Rect, image.White, image.Point{}, draw.Src)
	for _, m := range regexp.MustCompile(`M(\d+) (\d+)\.5h(\d+)`).FindAllStringSubmatch(p.body, -1) {
		x, y := number(m[1]), number(m[2])
		draw.Draw(picture, image.Rect(x, y, x+number(m[3]), y+scale), image.Black, image.Point{}, draw.Src)
	}
	bitmap, err := gozxing.NewBinaryBitmapFromImage(picture)
	if err != nil {
		t.Fatal(err)
	}
	read, err := qrcode.NewQRCodeReader().Decode(bitmap, map[gozxing.DecodeHintType]any{gozxing.DecodeHintType_PURE_BARCODE: true})
	if err != nil {
		t.Fatal(err)
	}
	address := strings.TrimPrefix(read.GetText(), "https://pay.bank.example")
	if !strings.HasPrefix(address, link+"&scan=") {
		t.Fatalf("the code of %s says %s", link, read.GetText())
	}
	return address
}

// poll asks as the script of the page with the QR code does.
func (v *browser) poll(link string) (answer placeJSON) {
	v.h.t.Helper()
	v.header["Accept"] = "application/json"
	defer delete(v.header, "Accept")
	if err := json.Unmarshal([]byte(v.get(stepOf(link, "return")).body), &answer); err != nil {
		v.h.t.Fatal(err)
	}
	return answer
}

func TestScan_ThePhonePaysAndOnlyTheComputerReturnsToTheMerchant(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		id, link := h.pay()
		computer, phone := h.browser(), h.another().browser()
		computer.open(link).want(t, 200, `srcset="`+stepOf(link, "qr"), `href="`+stepOf(link, "return"))
		computer.open(stepOf(link, "return")).want(t, 200, h.says("scan-unpaid"), `name="password"`)
		scanned := computer.scan(link)
		phone.open(scanned).wantNot(t, `class="scan"`, "shop.example")
		code := phone.toCode(scanned)
		h.debits(func(ctx context.Context, d cluster.Debit) cluster.Answer {
			if answer := computer.poll(link); answer.State != "waiting" {
				t.Errorf("while the core works, the computer is told %+v", answer)
			}
			return nodetest.Approve(ctx, d)
		})
		receipt := phone.follow(phone.submit(code, "code", "code", h.code(0)))
		receipt.want(t, 200, h.says("settled-title"), h.says("scan-done"))
		if receipt.wantNot(t, "shop.example"); len(receipt.header.Peek("Refresh")) > 0 {
			t.Errorf("the phone leaves: %s", receipt.header.Peek("Refresh"))
		}
		if p := computer.get(computer.poll(link).Open); p.location != backURI+"&paymentId="+id.String() || p.body != "" || len(computer.cookies) > 0 {
			t.Errorf("the computer is led to %q with %q, and has the cookies %v", p.location, p.body, computer.cookies)
		}
	})
}

func TestScan_TheComputerFollowsEveryOtherEnd(t *testing.T) {
	f := func(state journal.State, reason journal.Reason, leadsTo string) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, computer *browser) {
			_, link := h.pay()
			h.bank.lies = func(p *journal.Payment) {
				p.State, p.Reason, p.Customer, p.DebtorAccount = state, reason, anna, account
			}
			p := computer.get(computer.poll(link).Open)
			if !strings.Contains(p.location, leadsTo) {
				t.Fatalf("%v leads to %q, want %q", state, p.location, leadsTo)
			}
			if leadsTo == "/result?" {
				computer.follow(p).wantNot(t, "ANNA", "Everyday", "blue heron", "••••")
			}
			phone := h.browser().open(link + "&scan=1")
			if phone.wantNot(t, "shop.example"); state.Final() {
				phone.want(t, 200, h.says("scan-back"))
			}
		})
	}
	f(journal.StateCancelled, 0, "&error=cancelled")
	f(journal.StateRejected, journal.ReasonBlocked, "&error=rejected")
	f(journal.StateCancelled, journal.ReasonRestored, "/result?")
	f(journal.StateExpired, 0, "/result?")
	f(journal.StateInDoubt, 0, "/result?")
}

func TestScan_SigningOutSaysDoneOnlyAfterASettledPayment(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		_, link := h.pay()
		for state, key := range map[journal.State]string{
			journal.StateSettled: "scan-done", journal.StateRejected: "scan-back", journal.StateCancelled: "scan-back", journal.StateExpired: "scan-back",
		} {
			h.bank.lies = func(p *journal.Payment) { p.State = state }
			h.browser().open(stepOf(link, "signed-out")+"&scan=1").want(t, 200, h.says("signed-out-title"), h.says(key))
		}
	})
}

func TestScan_APollThatSeesNothingGoesOnAndIsNoRefusal(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		h.bank.blind = cluster.ErrUnavailable
		if answer := v.poll(link); answer.State != "unknown" || answer.Open != "" || h.refused(CodeUnseen) != 0 {
			t.Errorf("%+v, and %v refusals", answer, h.refused(CodeUnseen))
		}
		v.get(v.poll(link+"x").Open).want(t, 404, h.says("not-found-title"))
	})
}

func TestFairLine_AScanTakesNoSecondPlaceAndNoSecondTurn(t *testing.T) {
	f := func(closedAtFirst bool) {
		t.Helper()
		withWaitingRoom(t, func(t *testing.T, h *fixture, computer *browser) {
			h.close(closedAtFirst)
			_, link := h.pay()
			if p := computer.open(link); closedAtFirst {
				p.wantNot(t, `class="scan"`)
				h.browser().open(computer.scan(link)).want(t, 200, h.says("line-title")) // a ticket is no pass
				h.call(1)
			}
			computer.open(link).want(t, 200, `class="scan"`)
			h.close(true)
			h.crowd(2)
			before, flows := h.bank.journalLine(), h.bank.flows.Load()
			scanned := computer.scan(link)
			other := h.another()
			other.pages.Line = true
			other.browser().toCode(scanned).want(t, 200, h.says("code-title"))
			computer.poll(link)
			if after := h.bank.journalLine(); after != before || h.bank.flows.Load() != flows {
				t.Errorf("the line was %+v with %d visits, and is %+v with %d", before, flows, after, h.bank.flows.Load())
			}
			_, pass, _ := strings.Cut(scanned, "&scan=")
			_, next := h.pay()
			h.browser().open(next+"&scan="+pass).want(t, 200, h.says("line-title"))
			if h.bank.Skip(PassIdle); !closedAtFirst {
				h.browser().open(scanned).want(t, 200, h.says("line-title"))
			}
		})
	}
	f(false)
	f(true)
}

func TestScan_CodesAreMadeOnlyOnRequestForGenuineLinksAndAtALimitedRate(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		h.pages.qrCodes, h.pages.qrLinks = edge.NewRates(time.Hour, 2, 1), edge.NewRates(time.Hour, 1, 8)
		for _, status := range []int{200, 200, 429} {
			_, link := h.pay()
			v.open(link).want(t, 200)
			v.get(stepOf(link, "qr")+"x").want(t, 404)
			v.get(stepOf(link, "qr")).want(t, status)
			v.get(stepOf(link, "qr")).want(t, 429)
		}
	})
}

func TestScan_IsNotForMandates(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		_, link := h.pay()
		h.bank.lies = func(p *journal.Payment) { p.Kind = journal.KindMandate }
		for _, address := range []string{link, link + "&scan=1", stepOf(link, "return")} {
			p := h.browser().open(address)
			p.want(t, 200, `name="password"`, "shop.example")
			p.wantNot(t, `class="scan"`)
		}
	})
}

func BenchmarkQRCode(b *testing.B) {
	link := "https://pay.bank.example/pay/019ab0c4-5b7e-7c3a-9d2f-0123456789ab?s=0123456789ab&scan=" + strings.Repeat("a-Z", 33)
	for b.Loop() {
		if _, err := qrSVG(link); err != nil {
			b.Fatal(err)
		}
	}
}
