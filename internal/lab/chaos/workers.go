package chaos

import (
	"context"
	"os"
	"syscall"
	"time"
)

// Limits for workers.
const (
	// A worker may be killed after its token was used and before it has saved its identity, so a token allows several
	// uses.
	inviteUses    = 20
	inviteSeconds = 3600
	replaceLimit  = 30 * time.Second // until there is a leader that lets another one in
)

// replace kills a worker. undone removes it from the cluster and lets another one join in its place, at the same
// addresses, with a new number and an empty directory.
func (r *rig) replace(n *node) func() error {
	old, _ := r.cluster.Members(context.Background(), n.member) // one that does not answer stays in the list
	n.Hold(true)
	n.signal(syscall.SIGKILL)
	return func() error {
		defer n.Hold(false)
		ctx, cancel := context.WithTimeout(context.Background(), replaceLimit)
		defer cancel()
		if p := n.Process(); p != nil {
			p.Signal(syscall.SIGKILL) // it was still starting if a late replacement ended just before this one
			p.Wait()
		}
		if err := r.cluster.Invite(ctx, n.member); err != nil {
			return err // it goes on as it was
		}
		if old.Self != 0 {
			if err := r.cluster.Remove(ctx, old.Self, "chaos"); err != nil {
				return err
			}
		}
		return os.RemoveAll(n.member.Dir)
	}
}
