// Package postgres is the reference server of docs/reference/core-api.yaml: a small core with a double-entry ledger in PostgreSQL.
// It is for trying and testing netbank, and as an example for whoever writes an adapter. It is not part of the product:
// cmd/netbank does not link it.
//
//	netbank ── HTTPS, mutual TLS ──> api ──> one SQL function for each request ──> PostgreSQL: a database by URL,
//	tests ──── HTTP on loopback ───> admin                                         or a private server
//
// The rules stand in schema.sql and refunds.sql. Constraints, not Go code, forbid an overdraft, postings that do not
// balance, refunds above their debit, and a reference twice. The server keeps no state of its own, so it can be killed at
// any moment. The money of a debit goes to a clearing account, and that of a refund comes from it; the creditor is only
// recorded.
//
// # Admin port
//
// These requests are those of package simulated, with the same answers:
//
//	POST /accounts                          open accounts
//	GET /status                             {"sync":true,"debits":..,"balances":..,"inquiries":..,"reversals":..,"dropped":..,
//	                                        "refunds":..}; 503 while the database is away
//	GET /ledger                             without duplicates, mismatched and records
//	GET /ledger/references[?paymentId=...]
//	GET /end-of-day[?ids=1]
//	GET, PUT /faults                        {"dropRequests":0,"dropAnswers":0}, and no other faults
package postgres
