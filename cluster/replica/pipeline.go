package replica

import (
	"sync"

	"github.com/hashicorp/raft"
)

// pipeline sends entries to a member without waiting for its answer to the ones before. Over a link with high latency,
// this spares most entries the wait for another round trip.
//
// Raft stops reading the answers after the first one that is not a success, but may still send. With the transport's own
// pipeline it then waits for room for ever, and the member gets no more entries (hashicorp/raft#612). So this pipeline
// closes itself after such an answer.
type pipeline struct {
	raft.AppendPipeline // the transport's
	fenced              *fencedTransport
	id                  raft.ServerID
	target              raft.ServerAddress
	answers             chan raft.AppendFuture
	closed              chan struct{}
	once                sync.Once
}

// AppendEntriesPipeline implements raft.Transport.
func (l *fencedTransport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	plain, _ := cutDisk(target)
	inner, err := l.inner.AppendEntriesPipeline(id, plain)
	if err != nil {
		return nil, err
	}
	p := &pipeline{AppendPipeline: inner, fenced: l, id: id, target: target, answers: make(chan raft.AppendFuture), closed: make(chan struct{})}
	go p.pass()
	return p, nil
}

// AppendEntries implements raft.AppendPipeline.
func (p *pipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if p.fenced.hasResigned(args.Term) {
		return nil, errResigned
	}
	request := *args
	_, request.RPCHeader = p.fenced.to(p.id, p.target, args.RPCHeader)
	return p.AppendPipeline.AppendEntries(&request, resp)
}

// Consumer implements raft.AppendPipeline.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

// Close implements raft.AppendPipeline.
func (p *pipeline) Close() error {
	p.once.Do(func() { close(p.closed) })
	return p.AppendPipeline.Close()
}

// pass passes the answers on to Raft, up to the last one that it reads.
func (p *pipeline) pass() {
	defer p.Close()
	for {
		select {
		case answer := <-p.AppendPipeline.Consumer():
			args, resp := answer.Request(), answer.Response()
			if answer.Error() == nil {
				p.fenced.appended(p.id, args, resp, answer.Start())
			}
			select {
			case p.answers <- answer:
			case <-p.closed:
				return
			}
			if !resp.Success || resp.Term > args.Term {
				return
			}
		case <-p.closed:
			return
		}
	}
}
