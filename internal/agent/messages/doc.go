// Package messages runs a node's client of the message gateway and its sender of customers' notices, and counts their failures
// for the verdict.
package messages
