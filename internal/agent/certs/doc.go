// Package certs keeps a node's certificates and tokens, reads them again when the bank replaces their files, and lists what
// expires soon in the whole cluster. A bad file never replaces a good one.
package certs
