// Package haproxy embeds the configuration of HAProxy in front of netbank's nodes. Tests and benchmarks start HAProxy
// with it, so that they use the configuration that banks are told to use.
package haproxy

import _ "embed"

// Config is haproxy.cfg. Its first lines explain the environment variables that it needs.
//
//go:embed haproxy.cfg
var Config []byte

// Refusal is 503.http, the answer to customers while no node is ready.
//
//go:embed 503.http
var Refusal []byte

// Broken is 502.http, the answer to customers whose connection broke at a node. What they wanted may have been done.
//
//go:embed 502.http
var Broken []byte

// TooLarge is 431.http, the answer to customers whose headers HAProxy cannot pass on.
//
//go:embed 431.http
var TooLarge []byte
