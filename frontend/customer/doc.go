// Package customer contains the pages that a bank's customer sees on the way from the shop and back: sign in, check and
// confirm the payment, enter a one-time code, see the outcome, return to the merchant.
//
//	GET  /pay/{id}?s=…           the partner's link; leads to the step that is due. A POST to it leads to this GET
//	POST /pay/{id}/sign-in       user name and password
//	GET  /pay/{id}/qr            the link as a QR code, for a phone to pay
//	GET  /pay/{id}/return        leads the computer to the merchant when the phone has paid
//	GET  /pay/{id}/confirm       reserved message, payee, amount, account
//	POST /pay/{id}/confirm
//	GET  /pay/{id}/code          one-time code, for exactly what was shown (a sealed consent)
//	POST /pay/{id}/code          the payment
//	GET  /pay/{id}/result        the queue or the outcome; reloads itself until that is known, and leads back to the merchant
//	GET  /pay/{id}/busy          refused: nothing was charged, and when to try again
//	GET  /pay/{id}/locked        too many wrong attempts, and until when
//	GET  /pay/{id}/blocked       the bank has blocked the customer's online access
//
// Handler lists all addresses, also those of customers who come without a payment, and docs/internals/extending.md describes
// the pages.
//
// A payment passes through entry.go (the link and sign-in), waiting_room.go if customers have to queue, confirm_page.go,
// second_factor.go, confirm_pay.go (which calls Bank.Confirm), queue.go if it has to wait for a seat, or accepted.go if it waits in the backlog, and result.go.
//
// A mandate's link takes the same way in other words (web.Site.ForMandates), and ends in mandate_consent.go instead of
// at the core. mandates.go lists and revokes mandates, and notifier.go reports them and their debits by message.
//
// provider.go signs in at the bank's identity provider, instead of with a password.
//
// scan.go lets a phone pay what a computer shows.
//
// reset_password.go sets a forgotten password, and freeze.go lets customers block their own online access.
//
// Every POST is answered with a redirect to a page that can be reloaded. The one exception is a request that does not
// come from one of our own pages in this session: it is answered in place, with 403. No page needs JavaScript. Every
// page, refusals included, shows a reference and, if there is a payment, the way back to the merchant.
//
// The package keeps no state that counts. The state of a payment is in the journal, that of a session in its sealed
// cookie and the journal. A queued confirmation is a goroutine; if it is lost, the customer is asked to confirm again.
package customer
