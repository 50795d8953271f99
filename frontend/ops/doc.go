// Package ops is the operator port: health checks, metrics, pages that answer "are payments getting through?", and the
// commands that change things.
//
// The port has its own listener and connections, and needs no leader. It therefore answers even when the listeners for
// customers and partners are full, when there is no leader, and when the node's disk hangs. Without TLS it listens on
// loopback only. Elsewhere it uses TLS 1.3 and answers only clients with a certificate that the operators' authority
// has signed.
//
// Health, metrics and pages need nothing more than that. All other calls also need the operator token from a file that
// only its owner can read; if the node has no such file, the client certificate is enough. To look up a customer's
// reference, the token for customer support is enough. Every change is logged before it begins and after it has ended,
// with operator, reason and outcome. With ?dryRun=1 a change only describes its effect.
//
// A change is an action, and perform (action.go) carries out all of them; only imports, which are streams with an outcome
// for each line, have a path of their own. The method routes lists all calls, and
// docs/reference/operator-api.yaml describes them.
//
// The JSON types are in internal/api, the pages in internal/console, and the records of imports in internal/imports. What
// operators read is made by package phrase, so that the console can translate it.
package ops
