// Package shop is the demo shop: a real partner of the bank, on another site. Only its goods are made up.
//
// A visitor pays by being sent to the bank, or links an account once and then pays with one click. Either kind of order
// can be refunded. The shop does what docs/partner-guide.md asks of a partner:
//
//   - Every form has a token, from which the idempotency key is derived, so a double click or a reload pays once.
//   - A call without an answer is repeated with its key. Until the outcome is known, no other way to pay is offered.
//   - It lets the bank book later, and ships only once the money has moved. It cancels a confirmed payment before it offers
//     another way to pay.
//   - It believes only answers over mutual TLS and signed webhooks, in the order of their versions, and never the
//     address at which a visitor comes back.
//
// A cookie stands in for a customer's account at the shop. Orders and links are kept in memory, and lost in a restart.
package shop
