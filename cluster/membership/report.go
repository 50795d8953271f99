package membership

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"netbank/cluster"
	"netbank/cluster/capacity"
	"netbank/cluster/expiry"
	"netbank/cluster/journal"
	"netbank/cluster/peer"
	"netbank/cluster/phrase"
	"netbank/cluster/scaling/expansion"
	"netbank/cluster/verdict"
	"netbank/internal/outlier"
)

// Bounds of the status reports that nodes send each other.
const (
	// reportEvery is the time between two checks whether the report has changed.
	reportEvery = 200 * time.Millisecond
	// reportTextRunesMax is the most characters of each text in a report; longer texts are cut.
	reportTextRunesMax = 300
	// reportReasonsMax is the most reasons that a node gives for not being ready.
	reportReasonsMax = 16
	// phraseBytesMax and phraseDepthMax bound each phrase of a report. One that exceeds them is ignored, and its text is shown.
	phraseBytesMax, phraseDepthMax = 8 << 10, 8
)

// report is the status report of a node, sent over its connections to the leader or to its followers. Unknown fields are
// ignored, because different versions run side by side during an upgrade.
type report struct {
	Version        string     `json:"version,omitempty"`
	Operator       string     `json:"operator,omitempty"` // where its operator's port is
	Host           string     `json:"host,omitempty"`
	Ready          bool       `json:"ready"`
	NotReady       []string   `json:"notReady,omitempty"`
	Core           coreStatus `json:"core"` // its own connection
	CertificateEnd time.Time  `json:"certificateEnd"`
	Warnings       []string   `json:"warnings,omitempty"` // what needs an operator's attention
	// NotReadyPhrases and WarningPhrases have a phrase.Phrase for each text of NotReady and Warnings, or none. Only
	// decodePhrases reads them, so that a bad one does not spoil the report.
	NotReadyPhrases []json.RawMessage `json:"notReadyPhrases,omitempty"`
	WarningPhrases  []json.RawMessage `json:"warningPhrases,omitempty"`
	// Authority is the fingerprint of the authority that signed the certificate that the node would use after a
	// restart. Trusts are the fingerprints of the authorities that it would then trust.
	Authority string   `json:"authority,omitempty"`
	Trusts    []string `json:"trusts,omitempty"`
	// Keys are the ids of the key-encryption keys that the node has, and Seals that of the one under which it seals secrets.
	Keys     []string `json:"keys,omitempty"`
	Seals    string   `json:"seals,omitempty"`
	Memory   bool     `json:"memory,omitempty"` // its identity ends with its process
	Stopping bool     `json:"ending,omitempty"` // it is being stopped in order
	Standby  bool     `json:"standby,omitempty"`
	Idle     bool     `json:"idle,omitempty"`
	// Serving says that the node has answered a customer's request.
	Serving bool `json:"serving,omitempty"`
	// Left counts the connections and payments that a drained node still has; nil: it is not drained, or balancers may
	// not have noticed yet.
	Left *int64 `json:"left,omitempty"`
	// Customers and Partners are the addresses, host:port, at which balancers reach the node; empty: it listens on all
	// addresses and does not know its own.
	Customers string `json:"customers,omitempty"`
	Partners  string `json:"partners,omitempty"`

	// Pressure is how busy the node is; nil: not known yet.
	Pressure *expansion.Pressure `json:"pressure,omitempty"`
	// Activity is what has come to its listeners.
	Activity *verdict.NodeReport `json:"activity,omitempty"`
	// Outlier is how it fares with what it needs in order to serve.
	Outlier map[outlier.Cause]outlier.Report `json:"outlier,omitempty"`
	// Expiring is what ends soon. The leader reports that of the whole cluster.
	Expiring []expiry.Item `json:"expiring,omitempty"`
	// DiskFull says that the node has no room for imports.
	DiskFull bool `json:"diskFull,omitempty"`

	Led *leaderState `json:"led,omitempty"` // nil unless it leads
}

// coreStatus is cluster.CoreStatus on the wire.
type coreStatus struct {
	Reachable bool      `json:"reachable"`
	Since     time.Time `json:"since"`
	LastError string    `json:"lastError,omitempty"`
}

// leaderState is the part of the report that only the leader sends. Coordinators know most of it from the journal; workers
// depend on it.
type leaderState struct {
	Authorities  [][]byte      `json:"authorities"` // that are to be trusted: certificates, DER
	Issuer       string        `json:"issuer"`      // the fingerprint of the one that certificates come from
	Coordinators []peer.Member `json:"coordinators"`
	CoreShut     bool          `json:"coreShut,omitempty"` // no node can reach the core
	CoreSilent   bool          `json:"coreSilent,omitempty"`
	// Verdict is that on the whole cluster.
	Verdict *verdict.Report `json:"verdict,omitempty"`
	// Capacity has plans, grants and the load.
	Capacity *capacity.Report `json:"capacity,omitempty"`
	// Checksums is the leader's LocalStatus.Checksums.
	Checksums map[string]uint32 `json:"alike,omitempty"`
	// Standbys is the leader's LocalStatus.Standbys.
	Standbys map[journal.NodeID]bool `json:"standbys,omitempty"`
	// PassedOver is the leader's LocalStatus.PassedOver.
	PassedOver map[journal.NodeID]outlier.Cause `json:"passedOver,omitempty"`
	// Only nodes of 0.7.0 read these. Without Operators they forward no operator's request, and without Journal their workers send
	// security notices a second time.
	Operators bool   `json:"operators,omitempty"`
	Journal   uint32 `json:"journal,omitempty"`
}

// encode leaves out the phrases and most of Expiring if they make the report too large to be sent.
func (a report) encode() ([]byte, error) {
	if text, err := json.Marshal(a); len(text) <= cluster.AboutBytesMax {
		return text, err
	}
	a.NotReadyPhrases, a.WarningPhrases = nil, nil
	a.Expiring = a.Expiring[:min(len(a.Expiring), reportReasonsMax)]
	return json.Marshal(a)
}

func encodePhrases(phrases []*phrase.Phrase) (all []json.RawMessage) {
	for _, p := range phrases {
		text, _ := json.Marshal(p) // it consists of strings
		all = append(all, text)
	}
	return all
}

// decodePhrases returns a phrase for each text of a decoded report. Without a usable one, the text stays untranslated.
func decodePhrases(encoded []json.RawMessage, texts []string) (all []*phrase.Phrase) {
	for i, text := range texts {
		var p *phrase.Phrase
		if i >= len(encoded) || len(encoded[i]) > phraseBytesMax || json.Unmarshal(encoded[i], &p) != nil || !sanitizePhrase(p, phraseDepthMax) {
			p = &phrase.Phrase{Key: phrase.KeyUntranslated}
		}
		p.Text = text
		all = append(all, p)
	}
	return all
}

// sanitizePhrase sanitizes all texts of a phrase, and reports whether it is complete and has at most so many levels.
func sanitizePhrase(p *phrase.Phrase, levels int) bool {
	if p == nil || levels == 0 {
		return false
	}
	p.Key, p.Text = sanitize(p.Key), sanitize(p.Text)
	inner := slices.Concat(p.Parts, slices.Collect(maps.Values(p.Args)))
	return !slices.ContainsFunc(inner, func(q *phrase.Phrase) bool { return !sanitizePhrase(q, levels-1) })
}

// decodeReport decodes and checks another node's report.
func decodeReport(text []byte) (a report, err error) {
	if err := json.Unmarshal(text, &a); err != nil {
		return report{}, fmt.Errorf("bank: a node's status report cannot be read: %w", err)
	}
	a.Version, a.Core.LastError = sanitize(a.Version), sanitize(a.Core.LastError)
	a.Host = sanitize(a.Host)
	if !validOperatorURL(a.Operator) {
		a.Operator = ""
	}
	a.Customers, a.Partners = reachableAddr(a.Customers), reachableAddr(a.Partners)
	if a.Pressure != nil {
		fit := a.Pressure.Fit()
		a.Pressure = &fit
	}
	if a.Activity != nil {
		if _, err := netip.ParseAddr(a.Activity.Balancer); err != nil || len(a.Activity.Balancer) > peer.AddrBytesMax {
			a.Activity.Balancer = ""
		}
	}
	a.NotReady = a.NotReady[:min(len(a.NotReady), reportReasonsMax)]
	for i, why := range a.NotReady {
		a.NotReady[i] = sanitize(why)
	}
	a.Warnings = a.Warnings[:min(len(a.Warnings), reportReasonsMax)]
	for i, what := range a.Warnings {
		a.Warnings[i] = sanitize(what)
	}
	a.Expiring = a.Expiring[:min(len(a.Expiring), expiry.ItemsMax)]
	for i := range a.Expiring {
		e := &a.Expiring[i]
		e.Kind, e.Name, e.File = expiry.Kind(sanitize(string(e.Kind))), sanitize(e.Name), sanitize(e.File)
	}
	if len(a.Trusts) > peer.AuthoritiesMax {
		return report{}, fmt.Errorf("bank: a node's status report names %d certificate authorities; at most %d are possible", len(a.Trusts), peer.AuthoritiesMax)
	}
	if l := a.Led; l != nil {
		if len(l.Authorities) > peer.AuthoritiesMax || len(l.Coordinators) > peer.MembersMax {
			return report{}, fmt.Errorf("bank: the leader's status report names %d certificate authorities (at most %d are possible) and %d coordinators (at most %d)", len(l.Authorities), peer.AuthoritiesMax, len(l.Coordinators), peer.MembersMax)
		}
		for _, m := range l.Coordinators {
			if err := peer.CheckAddr(m.Addr); err != nil || m.Role != peer.Coordinator || m.Node == 0 {
				return report{}, fmt.Errorf("bank: the leader's status report has an invalid coordinator, node %v: %w", m.Node, err)
			}
		}
	}
	return a, nil
}

// sanitize makes another node's text safe for one line of a page, a log or a terminal.
func sanitize(text string) string {
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == utf8.RuneError {
			return ' '
		}
		return r
	}, text)
	if utf8.RuneCountInString(text) > reportTextRunesMax {
		text = string([]rune(text)[:reportTextRunesMax-1]) + "…"
	}
	return text
}

// validOperatorURL reports whether a text is a valid address of an operator port. The address becomes part of suggested
// commands.
func validOperatorURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.String() == u.Scheme+"://"+u.Host &&
		!strings.ContainsFunc(u.Host, func(r rune) bool {
			return r != '.' && r != ':' && r != '-' && r != '[' && r != ']' && (r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r))
		})
}

// reachableAddr returns the address at which others can reach a listener; empty: it has no host.
func reachableAddr(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if ip := net.ParseIP(host); err != nil || host == "" || len(addr) > peer.AddrBytesMax || ip != nil && ip.IsUnspecified() {
		return ""
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil || strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r > unicode.MaxASCII }) {
		return ""
	}
	return addr
}
