// Package keys has what a node does with the key-encryption key: it seals customers' Credentials, commits root keys, derives the
// keys that sign webhooks, and replaces the key-encryption key while the bank is open.
package keys
