// Package notices tells customers by message of changes to their access, of their mandates, debits and refunds, and of accepted
// payments that end unpaid. The leader reads them from the feed of events, and records in the journal how far it has come:
//
//	feed ──> waiting notices ──> senders ──> message gateway
//	  ▲            │
//	cursor <── before the oldest one that waits, committed once a second
//
// So a notice is sent at least once, and the next leader repeats the last ones under the same ids. It never sends a notice of
// what happened before a leader with a gateway first recorded a cursor.
package notices
