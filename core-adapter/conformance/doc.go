// Package conformance tests whether a core keeps the promises that netbank relies on. It is the work of `netbank core check`;
// docs/core.md is the manual.
//
// Run moves real money on a test account. Answers alone prove little, so it reads the balance after every step:
//
//	reference 1   inquiry
//	reference 2   reversal ────────────────────────────────────────────────> debit ─> reversal, if it was booked
//	reference 3             debit, debit, inquiry, reversal, reversal, inquiry
//	reference 4                                                                        declined debit, inquiry or reversal
//
// The early reversal comes first, so that nothing is debited at a core that does not answer reversals. Whatever may still be
// debited at the end is reversed, also after an interruption.
//
// CheckSignOn explains why a sign-on over ISO 8583 fails, and guesses the framing. It sends nothing but sign-ons.
//
// The package prints nothing, and its results hold no account number.
package conformance
