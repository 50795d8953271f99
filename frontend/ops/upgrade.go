package ops

import (
	"netbank/cluster"
)

// UpgradeOf converts the state of an upgrade; nil: no node is known to be old.
func UpgradeOf(s cluster.UpgradeStatus) *Upgrade {
	var u Upgrade
	for _, node := range s.Old {
		u.Old = append(u.Old, uint32(node))
	}
	for _, node := range s.Refused {
		u.Refused = append(u.Refused, uint32(node))
	}
	if u.Old == nil && u.Refused == nil {
		return nil
	}
	return &u
}
