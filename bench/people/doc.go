// Package people simulates the people and programs that use a bank: customers with browsers, the shops and payment
// platforms that send them or debit under mandates, and customers who only sign in.
//
//	Job ──> Prepare ──> Prepared.Run ──> Outcome ──> audit
//	(JSON)  payments    load.Crowd:      load.Result, and what
//	        created,    one goroutine    everyone was told
//	        sessions    a visit
//	        opened
//
// A Job says who comes, when, how often and with what Habits. Several processes can each run a Share of a job. Together
// they make the same requests, byte for byte, as one process would, because the job's seed and the visit's number
// determine the customer, the payment, the idempotency key and the thinking times. Only what depends on the bank or on
// the time differs: tokens and one-time codes.
//
// Apart from using a passkey and the polls of Habits.Browser, a customer does only what a browser without JavaScript can do:
// request addresses that came from a page or an answer,
// send forms with their fields, keep cookies, and follow redirects and pages that reload themselves. If no answer comes
// within the customer's patience, the customer closes the connection and sends the request again, while the bank
// continues with the first one. This is how retry storms arise. At the end, what the customer knows about the payment
// is recorded: charged, not charged, accepted, or unknown. The audit checks that the bank agrees.
//
// Some parts are useful on their own: a Maker writes requests, a Browser goes through the pages over one connection,
// and a Checkout is how far a customer has got. Consents makes mandates, with Phones for the customers' codes and Webhooks for the
// partner.
//
// The package imports no code of the bank.
package people
