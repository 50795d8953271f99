package replica

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// refusalEvery is the shortest time between two log lines about refused messages.
const refusalEvery = 10 * time.Second

// innerTransport is the transport that carries Raft's messages: Config.Transport.
type innerTransport interface {
	raft.Transport
	raft.WithPreVote
}

// role is what the transport must know of this node's part in Raft. *Replica implements it.
type role interface {
	isCandidate() bool
	follows(term uint64) bool
	abstains() bool
	canLeadWithout(leader journal.NodeID) bool
}

// fencedTransport wraps the transport of a node that has a cluster id. It addresses every message to the receiver's disk, and
// accepts only messages for this node's own (handshake.go). It sends and answers hellos, before and beside Raft. It also
// records how far the other nodes' logs are, which Raft does not reveal.
type fencedTransport struct {
	inner      innerTransport
	cluster    string
	node       journal.NodeID
	disk       string
	logger     *slog.Logger
	mine       []byte        // expected(cluster, disk)
	rpcs       chan raft.RPC // messages addressed to this node
	known      func(disk string) bool
	role       role
	resignedIn atomic.Uint64 // the term in which this node sends no more entries and heartbeats

	beginning atomic.Value // a state: what this node reports while it has no journal
	founders  string
	journal   atomic.Bool // this node has a journal, or is receiving one

	stop chan struct{}
	once sync.Once

	mu      sync.Mutex
	peers   map[raft.ServerID]*peer
	moved   chan struct{} // closed and replaced when a peer answers, if somebody waits
	waiting int
	refused time.Time // when the last refusal was logged
}

// peer is what this node knows of another node to which it sends messages.
type peer struct {
	target     raft.ServerAddress
	header     []byte // for target
	term       uint64 // term in which matched was learnt
	matched    uint64 // last entry up to which its log equals this node's
	contact    time.Time
	answered   time.Time // when the newest request was sent that it has answered in that term
	campaigned time.Time
}

var (
	_ innerTransport = (*fencedTransport)(nil)
	_ raft.WithClose = (*fencedTransport)(nil)
)

func newFencedTransport(c Config, id identity, hasJournal bool, known func(disk string) bool, role role) *fencedTransport {
	l := &fencedTransport{
		inner: c.Transport.(innerTransport), cluster: id.cluster, node: c.Node, disk: id.disk, logger: c.Logger,
		mine: expected(id.cluster, id.disk), rpcs: make(chan raft.RPC), known: known, role: role,
		founders: digestOf(c.Founders), stop: make(chan struct{}),
		peers: make(map[raft.ServerID]*peer), moved: make(chan struct{}),
	}
	l.beginning.Store(stateJoining)
	if c.Beginning == Founding {
		l.beginning.Store(stateFounding)
	}
	l.journal.Store(hasJournal)
	go l.receive()
	return l
}

// receive passes on the messages that are addressed to this node.
func (l *fencedTransport) receive() {
	for {
		select {
		case <-l.stop:
			return
		case rpc := <-l.inner.Consumer():
			if l.admit(rpc) {
				l.deliver(rpc)
			}
		}
	}
}

// deliver passes a message to Raft's main goroutine.
func (l *fencedTransport) deliver(rpc raft.RPC) {
	select {
	case l.rpcs <- rpc:
	case <-l.stop:
		respondWithError(rpc, raft.ErrTransportShutdown)
	}
}

// respondWithError fails a call. The pipeline of Raft's in-memory transport reads the response even then.
func respondWithError(rpc raft.RPC, err error) {
	if _, appends := rpc.Command.(*raft.AppendEntriesRequest); appends {
		rpc.Respond(new(raft.AppendEntriesResponse), err)
	} else {
		rpc.Respond(nil, err)
	}
}

// headerOf returns the header of a Raft message.
func headerOf(message any) *raft.RPCHeader {
	switch m := message.(type) {
	case *raft.AppendEntriesRequest:
		return &m.RPCHeader
	case *raft.RequestVoteRequest:
		return &m.RPCHeader
	case *raft.RequestPreVoteRequest:
		return &m.RPCHeader
	case *raft.InstallSnapshotRequest:
		return &m.RPCHeader
	case *raft.TimeoutNowRequest:
		return &m.RPCHeader
	}
	return nil
}

// admit reports whether Raft may see a message. If not, it answers the message.
func (l *fencedTransport) admit(rpc raft.RPC) bool {
	header := headerOf(rpc.Command)
	if header == nil {
		l.refuse(rpc, errHandshake)
		return false
	}
	if from, ok := bytes.CutPrefix(header.Addr, l.mine); ok && len(from) > 0 {
		header.Addr = from // the copy of the message belongs to this node
		switch m := rpc.Command.(type) {
		case *raft.AppendEntriesRequest:
			if len(m.Entries) > 0 {
				l.journal.Store(true)
			}
			// The message shows only up to its last entry that this log is the leader's. What follows may be entries that an
			// earlier leader never committed. Raft would apply those, too, if the leader has committed others in their place.
			m.LeaderCommitIndex = min(m.LeaderCommitIndex, m.PrevLogEntry+uint64(len(m.Entries)))
		case *raft.InstallSnapshotRequest:
			l.journal.Store(true)
		case *raft.RequestPreVoteRequest:
			l.recordCampaign(raft.ServerID(m.ID))
			if l.role.isCandidate() {
				rpc.Respond(&raft.RequestPreVoteResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: m.Term}, nil)
				return false
			}
		}
		return true
	}
	if bytes.HasPrefix(header.Addr, []byte(helloMark)) {
		l.answer(rpc, header.Addr)
		return false
	}
	l.refuse(rpc, misaddressed(header.Addr, l.cluster, l.disk, l.node))
	return false
}

func (l *fencedTransport) refuse(rpc raft.RPC, err error) {
	l.mu.Lock()
	tell := time.Since(l.refused) >= refusalEvery
	if tell {
		l.refused = time.Now()
	}
	l.mu.Unlock()
	if tell {
		l.logger.Warn("a message from another node was refused", "error", err)
	}
	if rpc.Reader == nil {
		respondWithError(rpc, err)
		return
	}
	// The transport expects its next message after the snapshot, so the snapshot must be read completely.
	go func() {
		_, _ = io.Copy(io.Discard, rpc.Reader)
		respondWithError(rpc, err)
	}()
}

// hello returns what this node says about itself.
func (l *fencedTransport) hello() hello {
	h := hello{cluster: l.cluster, node: l.node, disk: l.disk, state: stateMember}
	if !l.journal.Load() {
		h.state = l.beginning.Load().(state)
	}
	if h.state == stateFounding {
		h.founders = l.founders
	}
	return h
}

func (l *fencedTransport) answer(rpc raft.RPC, question []byte) {
	q, err := parseHello(question)
	if err != nil {
		l.refuse(rpc, err)
		return
	}
	a := l.hello()
	a.known = l.known(q.disk)
	response := &raft.RequestPreVoteResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, Addr: a.encode()}}
	if m, ok := rpc.Command.(*raft.RequestPreVoteRequest); !ok || m.Term != askedToLead {
		rpc.Respond(response, nil)
		return
	}
	go func() { // other messages must not wait for this
		response.Granted = l.role.canLeadWithout(q.node)
		rpc.Respond(response, nil)
	}()
}

// askedToLead, as the term of a hello, asks whether the receiver could lead without the sender.
const askedToLead = 1

// question returns the message that carries this node's hello.
func (l *fencedTransport) question() *raft.RequestPreVoteRequest {
	return &raft.RequestPreVoteRequest{RPCHeader: raft.RPCHeader{
		ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(serverID(l.node)), Addr: l.hello().encode(),
	}}
}

// askToLead reports whether a member says that it could lead without this node.
func (l *fencedTransport) askToLead(node journal.NodeID, address string) bool {
	question := l.question()
	question.Term = askedToLead
	var answer raft.RequestPreVoteResponse
	err := l.inner.RequestPreVote(serverID(node), raft.ServerAddress(address), question, &answer)
	return err == nil && answer.Granted
}

// ask sends a hello to the node at an address and returns its answer. It takes as long as the transport does.
func (l *fencedTransport) ask(node journal.NodeID, address string) (hello, error) {
	var answer raft.RequestPreVoteResponse
	if err := l.inner.RequestPreVote(serverID(node), raft.ServerAddress(address), l.question(), &answer); err != nil {
		return hello{}, fmt.Errorf("%w: %w", ErrUnreachable, phrase.Error("node.at", "n", node, "address", address, "error", err))
	}
	h, err := parseHello(answer.Addr)
	switch {
	case err != nil:
		return hello{}, fmt.Errorf("%w: %w", ErrUnreachable, phrase.Error("node.no-cluster-id", "n", node, "address", address, "error", err))
	case h.cluster != l.cluster:
		return hello{}, fmt.Errorf("%w: %w", ErrOtherCluster,
			phrase.Error("node.in-other-cluster", "address", address, "n", h.node, "other", strconv.Quote(h.cluster), "cluster", strconv.Quote(l.cluster)))
	case h.node != node:
		return hello{}, fmt.Errorf("%w: %w", ErrOtherNode, phrase.Error("node.other-number", "address", address, "other", h.node, "n", node))
	}
	return h, nil
}

// to returns a member's address for the transport, and the header that addresses a message to its disk.
func (l *fencedTransport) to(id raft.ServerID, target raft.ServerAddress, header raft.RPCHeader) (raft.ServerAddress, raft.RPCHeader) {
	plain, disk := cutDisk(target)
	l.mu.Lock()
	p := l.peer(id)
	if p.target != target || !bytes.HasSuffix(p.header, header.Addr) {
		if p.target != target {
			*p = peer{} // another disk has another log
		}
		p.target, p.header = target, append(expected(l.cluster, disk), header.Addr...)
	}
	header.Addr = p.header
	l.mu.Unlock()
	return plain, header
}

// peer returns a member's record. The caller holds the lock.
func (l *fencedTransport) peer(id raft.ServerID) *peer {
	p := l.peers[id]
	if p == nil {
		if len(l.peers) >= 2*MembersMax { // including removed ones
			clear(l.peers)
		}
		p = &peer{}
		l.peers[id] = p
	}
	return p
}

// recordAnswer records that a member answered. matched is 0 if the answer says nothing about its log. sent is when the request
// was sent, if the answer shows that the member knows no later term; otherwise it is zero.
func (l *fencedTransport) recordAnswer(id raft.ServerID, term, matched uint64, sent time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.peer(id)
	p.contact = time.Now()
	if term > p.term {
		p.term, p.matched, p.answered = term, 0, time.Time{}
	}
	if term == p.term && matched > p.matched {
		p.matched = matched
	}
	if term == p.term && sent.After(p.answered) {
		p.answered = sent
	}
	if l.waiting > 0 {
		close(l.moved)
		l.moved = make(chan struct{})
	}
}

func (l *fencedTransport) recordCampaign(id raft.ServerID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.peers[id]; p != nil {
		p.campaigned = time.Now()
	}
}

// campaigned returns Member.Campaigned.
func (l *fencedTransport) campaigned(id raft.ServerID) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.peers[id]; p != nil {
		return p.campaigned
	}
	return time.Time{}
}

// hasResigned reports whether this node has given up the leadership of a term.
func (l *fencedTransport) hasResigned(term uint64) bool {
	return term != 0 && term == l.resignedIn.Load()
}

// progress returns the last entry up to which a member's log equals this leader's, as shown by its answers in this
// term, and when it last answered.
func (l *fencedTransport) progress(id raft.ServerID, term uint64) (matched uint64, contact time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.peers[id]
	if p == nil {
		return 0, time.Time{}
	}
	if p.term == term {
		matched = p.matched
	}
	return matched, p.contact
}

// answeredSince reports whether a member has answered, in the given term, a request that was sent after since.
func (l *fencedTransport) answeredSince(id raft.ServerID, term uint64, since time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.peers[id]
	return p != nil && p.term == term && p.answered.After(since)
}

// nextAnswer returns a channel that is closed when any member answers. The caller must call done.
func (l *fencedTransport) nextAnswer() (moved <-chan struct{}, done func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting++
	return l.moved, func() {
		l.mu.Lock()
		l.waiting--
		l.mu.Unlock()
	}
}

// Consumer implements raft.Transport.
func (l *fencedTransport) Consumer() <-chan raft.RPC { return l.rpcs }

// LocalAddr implements raft.Transport.
func (l *fencedTransport) LocalAddr() raft.ServerAddress {
	return withDisk(string(l.inner.LocalAddr()), l.disk)
}

// AppendEntries implements raft.Transport. It copies the request, because Raft reuses it and may send it to another
// node at the same time.
func (l *fencedTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if l.hasResigned(args.Term) {
		return errResigned
	}
	request := *args
	var plain raft.ServerAddress
	plain, request.RPCHeader = l.to(id, target, args.RPCHeader)
	sent := time.Now()
	if err := l.inner.AppendEntries(id, plain, &request, resp); err != nil {
		return err
	}
	l.appended(id, args, resp, sent)
	return nil
}

// appended records a member's answer to entries.
func (l *fencedTransport) appended(id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, sent time.Time) {
	var matched uint64
	if resp.Success && resp.Term == args.Term {
		// For a heartbeat both are zero: it says nothing about the log.
		matched = args.PrevLogEntry
		if n := len(args.Entries); n > 0 {
			matched = args.Entries[n-1].Index
		}
	}
	if resp.Term != args.Term {
		sent = time.Time{}
	}
	l.recordAnswer(id, args.Term, matched, sent)
}

// RequestVote implements raft.Transport.
func (l *fencedTransport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	request := *args
	var plain raft.ServerAddress
	plain, request.RPCHeader = l.to(id, target, args.RPCHeader)
	return l.inner.RequestVote(id, plain, &request, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (l *fencedTransport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if l.role.abstains() {
		return nil // with an empty response, which is a refusal
	}
	request := *args
	var plain raft.ServerAddress
	plain, request.RPCHeader = l.to(id, target, args.RPCHeader)
	return l.inner.RequestPreVote(id, plain, &request, resp)
}

// InstallSnapshot implements raft.Transport.
func (l *fencedTransport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	request := *args
	var plain raft.ServerAddress
	plain, request.RPCHeader = l.to(id, target, args.RPCHeader)
	if err := l.inner.InstallSnapshot(id, plain, &request, resp, data); err != nil {
		return err
	}
	var matched uint64
	if resp.Success && resp.Term == args.Term {
		matched = args.LastLogIndex
	}
	l.recordAnswer(id, args.Term, matched, time.Time{})
	return nil
}

// TimeoutNow implements raft.Transport. It does not wait long for a silent target, because Raft takes no entries meanwhile.
func (l *fencedTransport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, _ *raft.TimeoutNowResponse) error {
	request := *args
	var plain raft.ServerAddress
	plain, request.RPCHeader = l.to(id, target, args.RPCHeader)
	answered := make(chan error, 1)
	go func() { answered <- l.inner.TimeoutNow(id, plain, &request, new(raft.TimeoutNowResponse)) }()
	select {
	case err := <-answered:
		return err
	case <-time.After(2 * electionTimeout):
		return os.ErrDeadlineExceeded
	}
}

// EncodePeer implements raft.Transport.
func (l *fencedTransport) EncodePeer(_ raft.ServerID, address raft.ServerAddress) []byte {
	return []byte(address)
}

// DecodePeer implements raft.Transport.
func (l *fencedTransport) DecodePeer(address []byte) raft.ServerAddress {
	return raft.ServerAddress(address)
}

// SetHeartbeatHandler implements raft.Transport.
func (l *fencedTransport) SetHeartbeatHandler(handle func(raft.RPC)) {
	if handle == nil {
		l.inner.SetHeartbeatHandler(nil)
		return
	}
	l.inner.SetHeartbeatHandler(func(rpc raft.RPC) {
		switch {
		case !l.admit(rpc):
		case l.role.follows(rpc.Command.(*raft.AppendEntriesRequest).Term):
			handle(rpc)
		default:
			// Only the main goroutine may change term and role. Otherwise a deposed leader appends an entry under its
			// successor's term, and the journals differ (hashicorp/raft#695).
			l.deliver(rpc)
		}
	})
}

// Close implements raft.WithClose.
func (l *fencedTransport) Close() error {
	l.once.Do(func() { close(l.stop) })
	if closer, ok := l.inner.(raft.WithClose); ok {
		return closer.Close()
	}
	return nil
}

// nodeOf returns the node number from Raft's id of a member.
func nodeOf(id raft.ServerID) (journal.NodeID, error) {
	digits, _ := strings.CutPrefix(string(id), "node-")
	number, err := strconv.ParseUint(digits, 10, 32)
	node := journal.NodeID(number)
	if err != nil || node == 0 || serverID(node) != id {
		return 0, fmt.Errorf("replica: %.80q is not the id of a node", id)
	}
	return node, nil
}
