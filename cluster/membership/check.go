package membership

import (
	"netbank/cluster/peer"
	"netbank/cluster/replica"
)

// Check returns what Open would find wrong with the node's identity or its join token. It changes nothing and asks nobody.
func Check(c Config) error {
	if c.joinsByKey() {
		_, err := c.storedWorker()
		return err
	}
	id, _, err := c.storedIdentity()
	if err != nil {
		return err
	}
	if id != nil {
		if id.expiredWorker() && c.JoinToken != nil {
			_, err = c.joinToken()
			return err
		}
		return c.checkIdentity(id)
	}
	if c.DataDir != "" {
		if node, _, _ := replica.Whose(c.DataDir); c.JoinToken == nil && c.Role == peer.Worker.String() {
			return errNotJoined
		} else if c.JoinToken == nil || node != 0 {
			return nil
		}
	}
	_, err = c.joinToken()
	return err
}
