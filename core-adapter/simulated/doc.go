// Package simulated is a simulated core host, for trying and measuring netbank. It is a real server on the real ISO
// 8583 wire, with a durable double-entry ledger (package ledger) behind a congestion model (package congestion). It is
// not part of the product: cmd/netbank does not link it.
//
//	0200 0100 ──> link ──> congestion.Driver ──> ledger: decide, one fsync a batch ──> link ──> 0210 0110
//	0420 0600      │             ▲                                                       │      0430 0610
//	               │             │ model, capacity                                       │ drop, double, delay
//	             bad input    admin port (loopback)                                    faults
//	             closes it
//
// A request takes effect even if its caller has gone. If a debit is repeated while the first is still running, it waits
// for the first and gets the same answer. If the first is done, the repeat gets that answer again (see package ledger).
// An inquiry about a debit that is still in the model is answered 09. A refund (0200 with the processing code 200000) is
// treated like a debit, with the same demand and faults.
//
// A request that is well formed but makes no sense (a wrong processing code, no currency, no payment id) moves nothing.
// A debit or balance is then answered 05, a reversal or inquiry 96. If too many requests are inside, further ones are
// answered 96, in doubt. A message that is malformed, comes before the sign-on, or is not a request closes its
// connection, and the reason is logged.
//
// # Admin port
//
// The admin port speaks HTTP on loopback, with JSON in camelCase. Amounts are in minor units and times in milliseconds.
// Unknown fields, values out of range and requests from a browser are refused with an explanation. PUT replaces the
// whole object: what is left out gets its default.
//
//	GET, PUT /model      {"kind":"ps","sigma":0.02,"kappa":0.00024,"debitMillis":40,"balanceMillis":8,"inquiryMillis":8,
//	                      "reversalMillis":30,"cv":1,"seed":1}                     mean demands, lognormal with that cv
//	                     {"kind":"servers","servers":8}                            demands as above
//	                     {"kind":"fixed","latencyMillis":0}                        no demands
//	GET, PUT /faults     {"capacity":1,"extraLatencyMillis":0,"dropRequests":0,"dropAnswers":0,"duplicateAnswers":0,
//	                      "refuseConnections":false,"freeze":false,"decline":""}   see Faults; {} heals
//	DELETE /connections  {"closed":2}                                              work inside goes on
//	GET /status          {"sync":true,"connections":4,"inFlight":..,...}                counters since the start
//	GET /peak            {"unlimited":false,"knee":64,"workPerSecond":19.8,"debitsPerSecond":495,...}
//	POST /accounts       lines {"number":"6222020000000000001","currency":"CNY","balanceMinor":10000000,"debitLimitMinor":0}
//	                     -> {"opened":200000,"existing":0,"refused":0}, when durable; existing accounts do not change;
//	                     if debitLimitMinor is 0 or missing, it is ledger.DebitLimitMinor
//	GET /ledger          {"accounts":..,"references":..,"debited":..,"declined":..,"reversed":..,"voided":..,"duplicates":..,
//	                      "mismatched":..,"records":..,"currencies":{"CNY":{"customersMinor":..,"clearingMinor":..,
//	                      "equityMinor":..,"totalMinor":0}},"balanced":true}       duplicates and mismatched since the start
//	                     debited and reversed count debits; "refunded" and "refundsReversed" count refunds in the same way,
//	                     and are left out while 0; clearingMinor is less the refunds that stand
//	GET /ledger/references[?paymentId=...]
//	                     lines {"reference":RRN,"paymentId":..,"debitedMinor":..,"currency":"CNY","status":"debited",
//	                      "reversed":false,"debits":1,"code":"00"}, one for each durable reference; if an error occurs,
//	                     the connection is aborted, so that a part is not mistaken for the whole
//	                     a refund has a line of its own: {..,"debitedMinor":0,"status":"refunded","debits":0,"refundOf":RRN,
//	                      "refundedMinor":..,"refunds":1}, or declined, reversed or voided; its original stays debited
//	GET /end-of-day?ids=1 the file below, with payment IDs in the place of references; with ids=both, beside them
//	GET /end-of-day      CSV reference,amount,currency,state for `netbank reconcile`, such as 01000000001A,12.34,CNY,debited;
//	                     state is debited, refunded (under the refund's own reference), declined or reversed, which includes voided
package simulated
