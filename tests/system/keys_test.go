//go:build system

package system

import (
	"crypto/ed25519"
	"testing"

	"netbank/bench/demo"
	"netbank/bench/flow"
)

// keyAt returns the only key for webhooks that a node gives to a partner.
func (c *testCluster) keyAt(n *testNode, who demo.Demo) ed25519.PublicKey {
	c.t.Helper()
	who.Partner.URL = "https://" + n.Partner
	partner, err := flow.NewPartner(&who, flow.Options{Timeout: upWait})
	if err != nil {
		c.t.Fatal(err)
	}
	defer partner.Close()
	var keys []ed25519.PublicKey
	c.await(n.Name+" to know the partner", func() bool { keys, err = partner.Keys(); return err == nil }, n.process)
	if len(keys) != 1 {
		c.t.Fatalf("%s has %d keys", n.Name, len(keys))
	}
	return keys[0]
}

func TestANewClusterHasWebhookKeysForEachPartner(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	c.works("worker")
	shop := *c.demo
	shop.Partner.Cert, shop.Partner.Key = "pki/shop.pem", "pki/shop-key.pem"
	key := c.keyAt(c.nodes[0], *c.demo)
	for _, n := range c.nodes {
		if !key.Equal(c.keyAt(n, *c.demo)) {
			t.Errorf("%s gives the partner another key than %s", n.Name, c.nodes[0].Name)
		}
		if key.Equal(c.keyAt(n, shop)) {
			t.Errorf("%s gives two partners the same key", n.Name)
		}
	}
}
