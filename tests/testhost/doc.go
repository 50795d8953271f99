// Testhost is a simulated core banking system for tests. It speaks ISO 8583 through moov-io/iso8583 and imports nothing
// of netbank, so a mistake in netbank's codec or dialects is not repeated here. Tests start it with programs.StartHost.
//
// It is strict. A request with a missing or additional field, a wrong header or wrong original data elements moves
// nothing, and is listed under "complaints" in GET /status.
//
// # Flags
//
//	--wire NAME         netbank (default), iso1987-ascii, iso1987-bcd, unionpay or iso1993-ascii; see wire.go
//	--listen ADDRESS    for ISO 8583, on loopback; default 127.0.0.1:0
//	--admin ADDRESS     for HTTP, likewise. Both addresses are printed as the first line of standard output
//	--book FILE         append-only; a restart with the same file continues the book. Required
//	--behaviour JSON    the behaviour at the start
//
// These change one property of the wire:
//
//	--length binary|ascii       two bytes big-endian, or four ASCII digits
//	--header HEX                a fixed header; five bytes that begin with 60 are a TPDU
//	--bitmap binary|hex
//	--digits ascii|bcd          message type, numeric fields and length prefixes
//	--currency digits|text      field 49 is like the other digits, or three characters
//	--charset utf-8|gbk|gb18030 of the payee's name
//	--network 0800|0820         with 0820 the host sends echo and cut-over messages too, one a second
//	--accounts 2|102            with 102 the payer's account is in field 102 and the payee's in 103
//	--zone NAME                 of local times, such as Asia/Shanghai; default: the machine's
//	--acquirer DIGITS           field 32 must be exactly this, with its leading zeros
//
// # Accounts
//
// Every account exists and opens with 100,000,000 minor units, unless POST /accounts gave it another balance. Exceptions:
//
//	9999000000000005  is blocked (05; 100 in the 1993 version)
//	9999000000000014  does not exist (14; 111)
//	9999000000000051  is empty (51; 116)
//
// # Behaviour
//
// Without switches the host keeps the rules of docs/core-wire.md. On the other wires it answers the reversal of an unknown
// debit with "no such debit", remembers it, and declines that debit if it arrives later. Every wire but unionpay has refunds:
// one is declined unless its original stands debited on that account (57; 119) and has that much left (13; 110). The switches
// for debits, except approvalCode and approvePart, hold for refunds too.
//
//	loseDebits N             the next N debits are neither booked nor answered
//	loseAnswers N            the next N debits are booked and not answered
//	loseDebitShare 0..1      the same for a random share of the debits
//	loseAnswerShare 0..1     a random share of all answers, except network messages, is lost
//	delayDebits N            the next N debits arrive only after their reversal, and are not answered
//	lateApprovals N          the next N debits are answered only after their reversal, with an approval; combine with delayDebits
//	rejectDebits N           the next N debits are returned whole behind a new header, with the reject code 10045
//	everyCode "A0"           all but network messages do nothing, and are answered with this code
//	ignorePayments N         the first N debits, and all later messages with their references, are ignored; 0 ends this
//	latencyMillis N          answers are sent this long after the booking
//	declineCode "54"         every new debit is declined with this code
//	approvalCode "08"        approvals have this code
//	approvePart true         half of the amount is booked, and answered with 10 (002)
//	inquiry "ignore"         inquiries get no answer; "hangUp": they end the connection
//	inquiryCode "00"         every inquiry is answered with this code and no details
//	bareInquiries true       inquiries are answered truthfully, but with fields 7, 11, 32 and 39 only
//	reversalCode "21"        reversals do nothing, and are answered with this code ("00": falsely acknowledged)
//	unknownReversalCode "25" the answer to the reversal of an unknown debit
//	declinedReversalCode "12"  the answer to the reversal of a declined debit
//	bookedReversalCode "96"  the reversal of a booked debit does nothing, and is answered with this code
//	forgetEarlyReversals true  the reversal of an unknown debit is answered, but not remembered
//	reversalType "0400"      the only type of reversal that is accepted
//	reversalAnswerType "0431"
//	addFields [15,44]        answers also have these fields, in the standard's formats
//	omitFields [7]           answers lack these fields; like the next four, this spares network messages
//	rewriteFields [7,11,32]  answers have the host's own values in these fields
//	maskAccount true         answers have asterisks in the middle of field 2
//	paymentIDs true          requests may have field 48 on every wire
//	freeText true            answers have free text in field 48
//	truncateAnswers true     answers to debits end in the middle of their last field
//	repeatDebits true        a repeated debit is booked again
//	repeatCredits true       a repeated reversal credits again
//	approveAnyAmount true    balances and limits are not checked
//	staleBalances true       a balance inquiry is answered with the opening balance
//	refundsAsDebits true     a refund is booked as a debit, as by a core that ignores field 3
//	refuseSignOn true
//	refuseEchoes true
//	advices true             each answer to a debit comes after an advice (0620; 1620) with the same fields
//
// # Admin port
//
//	GET /status             counters, open connections and complaints
//	GET /behaviour          the switches, with what is left of the counts
//	PUT /behaviour          replaces all switches; {} is a correct host
//	POST /accounts          JSON lines {"number","currency","balanceMinor","debitLimitMinor"}; existing accounts stay as they are
//	POST /sign-off          sends a sign-off on each connection, which then declines everything until its next sign-on
//	POST /forget-sessions   the same without a message
//	GET /accounts/{number}  {"balanceMinor"}
//	GET /ledger             sums, as bench/audit reads them
//	GET /ledger/references  one JSON line for each reference, with the numbers of its debit and credit postings; a refund has
//	                        refundOf, refundedMinor and refunds, and its credits are its reversals
//	GET /end-of-day         CSV: reference,amount,currency,state; the state is debited, refunded, reversed or declined
package main
