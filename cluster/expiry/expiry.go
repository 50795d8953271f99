// Package expiry describes what will end soon unless somebody acts: certificates, join tokens and waves of mandates. Each
// node reports what it knows to the leader, and gets the list of the whole cluster back.
package expiry

import (
	"cmp"
	"slices"
	"time"
)

// ItemsMax bounds a list. What ends first is kept.
const ItemsMax = 64

// Kind says what ends. Later versions may add kinds.
type Kind string

// The kinds, and what Item.Name is for each.
const (
	Certificate      Kind = "certificate"       // a node's own: the NAME of --NAME-cert
	Authority        Kind = "authority"         // one that a node trusts: its common name
	NodeCertificate  Kind = "node-certificate"  // one between nodes, whose automatic renewal has failed: the node's number
	ClusterAuthority Kind = "cluster-authority" // the issuer of those: empty
	Client           Kind = "client"            // the certificate of a balancer, monitor or operator: its common name
	Partner          Kind = "partner"           // a partner's certificate: the partner's ID
	JoinToken        Kind = "join-token"        // the role of the nodes that it admits
	Mandates         Kind = "mandates"          // their last day
)

// Item is one thing that ends.
type Item struct {
	Kind     Kind      `json:"kind"`
	Name     string    `json:"name,omitempty"`
	Expires  time.Time `json:"expires"`
	File     string    `json:"file,omitempty"`
	Nodes    []uint32  `json:"nodes,omitempty"`   // that have File
	Count    int       `json:"count,omitempty"`   // of mandates
	LastSeen time.Time `json:"lastSeen,omitzero"` // the last handshake of a client or partner
}

// Merge returns the items of all lists, each once, ordered by their end. It does not change the lists.
func Merge(lists ...[]Item) (merged []Item) {
	compare := func(a, b Item) int {
		return cmp.Or(a.Expires.Compare(b.Expires), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name), cmp.Compare(a.File, b.File))
	}
	for _, item := range slices.SortedStableFunc(slices.Values(slices.Concat(lists...)), compare) {
		if len(merged) == 0 || compare(merged[len(merged)-1], item) != 0 {
			merged = append(merged, item)
			continue
		}
		same := &merged[len(merged)-1]
		same.Nodes = slices.Compact(slices.Sorted(slices.Values(slices.Concat(same.Nodes, item.Nodes))))
		if item.LastSeen.After(same.LastSeen) {
			same.LastSeen = item.LastSeen
		}
	}
	return merged[:min(len(merged), ItemsMax)]
}
