// Package sandbox lets a partner's developer try a program against the demo bank; docs/partner-guide.md is its manual. It has two
// parts: Configure gives some amounts a fixed fate inside a node, and Handler serves the API reference and plays the customer.
//
// The customer goes through the real pages, so the product needs no way around them. It links nothing of this package.
package sandbox
