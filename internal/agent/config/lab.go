package config

import (
	"net/http"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/peer"
	"netbank/frontend/partner"
	"netbank/internal/archive"
	"netbank/session"
)

// Lab has options that are not available in the product.
type Lab struct {
	Params         session.Params // of new password hashes; zero: session.Standard
	AllowCheapHash bool
	// AdmissionOff sends every confirmation to the core at once, up to gate.CeilingMax of them, to show the effect of
	// admission control.
	AdmissionOff bool
	// SignInsPerSecond is the most passwords that this node checks per second; zero: no limit.
	SignInsPerSecond float64
	// WorkerAway is membership.Config.WorkerExpiry.
	WorkerAway time.Duration
	Wall       func() time.Time        // a clock that may be wrong; nil: time.Now
	Operator   map[string]http.Handler // further pages of the operator's port
	// Drift is cluster.Config.Drift.
	Drift func(time.Time) time.Duration
	// Withhold is cluster.Config.Withhold.
	Withhold func(*journal.Payment) bool
	// Core, if set, wraps the connection to the core.
	Core func(cluster.Core) cluster.Core
	// Partner, if set, changes the configuration of the partner API.
	Partner func(*partner.Config, *cluster.Node)
	// Network, if set, takes the place of TCP for a node that runs inside a test's process.
	Network peer.Network
	// Archived, if set, wraps the node whose log is archived.
	Archived func(archive.Node) archive.Node
	// SyncDelay is replica.Config.SyncDelay.
	SyncDelay func() time.Duration
	// SegmentBytes is replica.Config.SegmentBytes.
	SegmentBytes int
	// DiskSpace is replica.Config.DiskSpace.
	DiskSpace func() (free, size int64, err error)
}

// OwnsProcess reports whether the node may tune Go's runtime, and take the load of the process for its own.
func (l *Lab) OwnsProcess() bool { return l.Network == nil }

// Transport returns the way to webhook receivers, the message gateway, the risk engine and the identity provider; nil: each client's own.
func (l *Lab) Transport() http.RoundTripper {
	if l.Network == nil {
		return nil
	}
	return &http.Transport{DialContext: l.Network.DialContext}
}

// PartnerAPI returns the partner API, as the lab wants it.
func (l *Lab) PartnerAPI(node *cluster.Node, c partner.Config) (*partner.API, error) {
	if l.Partner != nil {
		l.Partner(&c, node)
	}
	return partner.New(c)
}
