package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

const (
	// leaderlessBeatsMax is how many consecutive heartbeats the asked node may report no leader while this node has
	// one. After that, another node is asked, because the state of this one may be long out of date.
	leaderlessBeatsMax = 4
	// guessEvery is after how many heartbeats without a leader at either node the next coordinator is tried as the leader.
	guessEvery = 5
)

// leader implements Config.Leader with what the asked node reports.
func (r *remoteReader) leader() (journal.NodeID, uint64) {
	l := r.leaderHint.Load()
	return l.node, l.term
}

// run keeps a stream to a node with a journal until this node closes. It runs in one goroutine.
func (r *remoteReader) run() {
	next, failed := rand.IntN(1<<16), 0
	for {
		all := r.coordinators()
		if len(all) > 0 {
			next++
			if err := r.readFrom(all[next%len(all)]); err == nil {
				failed = 0
				continue // try the next node at once
			}
			failed++
		}
		// Try all nodes without a pause first. If none accepts this node, it may have been removed from the cluster,
		// and must not keep them busy.
		pause := min(leaderPollEvery<<min(failed/max(len(all), 1), 8), readBackoffMax)
		if !r.n.sleep(pause/2 + rand.N(pause)) {
			return
		}
	}
}

// readFrom uses one node for lookups until the stream ends. A nil error means that the stream had been of use.
func (r *remoteReader) readFrom(node journal.NodeID) error {
	select {
	case <-r.n.closing:
		return ErrClosed
	default:
	}
	ctx, cancel := context.WithTimeout(r.n.coreCtx, dialTimeout)
	defer cancel()
	conn, err := r.n.cfg.Dial(ctx, node)
	if err != nil {
		return err
	}
	peer := r.n.identity()
	peer.Reads = true
	link, _, err := r.n.knock(conn, node, peer)
	if err != nil {
		return err
	}
	link.Beat(r.heartbeat())
	r.n.logger.Info("this worker now uses another node for its lookups", "node", node)
	r.n.metrics.readStreams.Inc()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		select {
		case <-r.n.closing:
			link.Close(ErrClosed)
		case <-link.Ended():
		}
	}()
	r.connected(link, node)
	r.listen(link)
	r.disconnected(link)
	link.Wait()
	<-ended
	r.n.logger.Info("the stream to the node used for lookups has ended", "node", node, "why", link.Err())
	if errors.Is(link.Err(), errBehind) {
		return errBehind // after a restart all coordinators may be, and must not be dialled without a pause
	}
	return nil
}

// connected starts using a new link, and repeats the unanswered lookups over it.
func (r *remoteReader) connected(link *stream.Link, node journal.NodeID) {
	r.partialSettings, r.leaderlessThere = nil, 0
	raise(&r.pushes.needed, r.index.Load()) // this node may be behind the last one
	r.mu.Lock()
	defer r.mu.Unlock()
	r.link, r.node, r.since = link, node, time.Now()
	for _, a := range r.requests {
		r.sendLocked(a)
	}
}

func (r *remoteReader) disconnected(link *stream.Link) {
	r.pushes.trustedUntil.Store(0)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.link == link {
		r.link, r.node, r.since = nil, 0, time.Now()
		r.led.Store(false)
	}
}

func (r *remoteReader) sendLocked(a *readRequest) {
	if r.link != nil {
		a.message.AtLeast = r.index.Load()
		_ = r.link.Send(&wire.Message{Body: &wire.Message_Ask{Ask: a.message}}) // an error has closed the link
	}
}

// listen handles messages until the stream ends.
func (r *remoteReader) listen(link *stream.Link) {
	for {
		all, err := link.Read()
		if err != nil {
			return
		}
		for _, m := range all {
			if err := r.handleMessage(m); err != nil {
				link.Close(err)
				return
			}
		}
	}
}

// errSourceHasNoLeader ends a stream to a node that has lost contact with the cluster.
var errSourceHasNoLeader = errors.New("cluster: the node used for lookups knows no leader, but this one does")

func (r *remoteReader) handleMessage(m *wire.Message) error {
	switch body := m.GetBody().(type) {
	case *wire.Message_Told:
		return r.handleReply(body.Told)
	case *wire.Message_Settings:
		return r.handleSettings(body.Settings)
	case *wire.Message_Marks:
		return r.handleMarks(body.Marks)
	case *wire.Message_Touched:
		return r.handleTouched(body.Touched)
	case *wire.Message_Heartbeat:
		h := body.Heartbeat
		if now := r.leaderHint.Load(); h.LeaderTerm > now.term || h.LeaderTerm == now.term && h.Leader != 0 {
			r.leaderHint.Store(&leaderHint{journal.NodeID(h.Leader), h.LeaderTerm})
			raise(&r.n.highestTerm, h.LeaderTerm)
		}
		r.led.Store(h.Led)
		switch {
		case h.Led:
			r.leaderlessThere, r.leaderlessBoth = 0, 0
		case r.n.Led():
			r.leaderlessThere, r.leaderlessBoth = r.leaderlessThere+1, 0
		default:
			r.leaderlessThere, r.leaderlessBoth = 0, r.leaderlessBoth+1
			r.guessLeader()
		}
		if r.leaderlessThere >= leaderlessBeatsMax {
			return errSourceHasNoLeader
		}
	case nil:
	default:
		return fmt.Errorf("%w: unexpected message %T from the node used for lookups", stream.ErrFrame, body)
	}
	return nil
}

// guessLeader names one coordinator after the other as the leader while the asked node knows none. That node may be cut
// off from the others, which go on. It is still asked, because it answers.
func (r *remoteReader) guessLeader() {
	if all := r.coordinators(); r.leaderlessBoth%guessEvery == 0 && len(all) > 0 {
		r.leaderHint.Store(&leaderHint{all[r.leaderlessBoth/guessEvery%len(all)], r.n.highestTerm.Load()})
	}
}

// handleReply passes an answer to its caller. Before that, it remembers the payment in it.
func (r *remoteReader) handleReply(t *wire.Told) error {
	p, err := stream.TakePayment(t.Payment)
	if err != nil {
		return err
	}
	raise(&r.index, t.Applied)
	r.mu.Lock()
	a := r.requests[t.Id]
	delete(r.requests, t.Id)
	r.mu.Unlock()
	r.remember(p)
	if a != nil && a.onReply != nil {
		a.onReply(t)
	}
	return nil
}

// handleSettings receives the settings, which may come in several messages. They take effect when they are complete.
func (r *remoteReader) handleSettings(w *wire.Settings) error {
	if w.First {
		r.partialSettings = &settings{byID: make(map[journal.PartnerID]int), byFingerprint: make(map[[32]byte]int)}
	}
	s := r.partialSettings
	if s == nil {
		return fmt.Errorf("%w: the first part of the settings is missing", stream.ErrFrame)
	}
	most := journal.DefaultLimits()
	if len(s.keys)+len(w.Keys) > most.Keys || len(s.partners)+len(w.Partners) > most.Partners {
		return fmt.Errorf("%w: more than %d keys or %d partners", stream.ErrFrame, most.Keys, most.Partners)
	}
	for _, k := range w.Keys {
		s.keys = append(s.keys, stream.TakeKey(k))
	}
	for _, wp := range w.Partners {
		p, err := stream.TakePartner(wp)
		if err != nil {
			return err
		}
		s.byID[p.ID] = len(s.partners)
		for _, print := range p.Fingerprints {
			s.byFingerprint[print] = len(s.partners)
		}
		s.partners = append(s.partners, p)
	}
	if w.Last {
		if d := w.GetDraining(); d != nil {
			// Only the message bounds the reason. An overlong one is cut, so that the drain still takes effect.
			s.draining = draining{max(journal.Millis(d.SinceMs), 1), firstRunes(d.Reason, most.ReasonRunes)}
		}
		if w.Applied < r.settings.Load().applied {
			return errBehind // rule 8: never replace settings by older ones
		}
		s.applied = w.Applied
		raise(&r.index, w.Applied)
		r.settings.Store(s)
		r.partialSettings = nil
		r.readyOnce.Do(func() { close(r.ready) })
	}
	return nil
}

// begin sends a lookup and returns its id, or 0 if too many are in progress.
func (r *remoteReader) begin(message *wire.Ask, told func(*wire.Told)) (id uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.requests) >= AsksMax {
		return 0
	}
	r.n.metrics.lookups.Inc()
	r.lastID++
	message.Id = r.lastID
	a := &readRequest{message: message, onReply: told}
	r.requests[message.Id] = a
	r.sendLocked(a)
	return message.Id
}

// cancel cancels a lookup that nobody waits for any more.
func (r *remoteReader) cancel(id uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.requests[id] == nil {
		return
	}
	delete(r.requests, id)
	if r.link != nil {
		_ = r.link.Send(&wire.Message{Body: &wire.Message_Forget{Forget: &wire.Forget{Id: id}}})
	}
}

// request sends a lookup and waits AskWait for the answer. After the loss of a leader it also waits for the election, because
// followers learn of the last commit, which this node may have seen, only from the next leader. The error is ErrUnavailable.
func (r *remoteReader) request(message *wire.Ask) (*wire.Told, error) {
	answer := make(chan *wire.Told, 1)
	id := r.begin(message, func(t *wire.Told) { answer <- t })
	if id == 0 {
		return nil, ErrUnavailable
	}
	timer := time.NewTimer(AskWait)
	defer timer.Stop()
	for range 2 { // first AskWait, then the rest of an election
		select {
		case t := <-answer:
			return t, nil
		case <-timer.C:
			timer.Reset(r.n.electionLeft())
		}
	}
	r.cancel(id)
	return nil, ErrUnavailable
}
