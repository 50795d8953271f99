// Package rush is the command `netbank-lab rush`: a tour of netbank in three minutes. It starts a small demo cluster, sends a
// growing crowd, stops the core for a moment, acts as the operator and as the shop,
// and narrates what the bank reports.
//
// Each step waits for a condition in the bank's own reports, for a limited time, and says so if it does not come.
package rush
