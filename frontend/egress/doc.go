// Package egress makes the HTTP connections that the bank opens to others: to partners' webhook receivers and to the message
// gateway. Plain HTTP goes only to loopback addresses. HTTPS goes directly, or through a tunnel of the bank's proxy, which sees
// the host and port and nothing else. No error of this package holds the proxy's credentials or quotes its answer.
package egress
