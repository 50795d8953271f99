//go:build !race

package system

import (
	"crypto/ed25519"
	"testing"

	"netbank/bench/demo"
	"netbank/internal/banktest"
)

// keyAt returns the only key for webhooks that a node gives to a partner.
func (c *testCluster) keyAt(n *testNode, who demo.Demo) ed25519.PublicKey {
	c.T.Helper()
	partner := c.NewPartner(&who, n.Partner)
	var err error
	var keys []ed25519.PublicKey
	c.Await(n.Name+" to know the partner", func() bool { keys, err = partner.Keys(); return err == nil }, n.process)
	if len(keys) != 1 {
		c.T.Fatalf("%s has %d keys", n.Name, len(keys))
	}
	return keys[0]
}

func TestANewClusterHasWebhookKeysForEachPartner(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		c := newCluster(t, 2)
		c.works("worker")
		shop := *c.Demo
		shop.Partner.Cert, shop.Partner.Key = "pki/shop.pem", "pki/shop-key.pem"
		key := c.keyAt(c.nodes[0], *c.Demo)
		for _, n := range c.nodes {
			if !key.Equal(c.keyAt(n, *c.Demo)) {
				t.Errorf("%s gives the partner another key than %s", n.Name, c.nodes[0].Name)
			}
			if key.Equal(c.keyAt(n, shop)) {
				t.Errorf("%s gives two partners the same key", n.Name)
			}
		}
	})
}
