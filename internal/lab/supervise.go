package lab

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"

	"netbank/bench/demo"
	"netbank/internal/exit"
	"netbank/internal/lab/harness"
)

// processes are child processes that are stopped together.
type processes struct {
	ctx  context.Context
	stop context.CancelFunc
	all  sync.WaitGroup
}

// demoBank is a demo bank that runs, or is being started.
type demoBank struct {
	dev        *Dev
	core, bank processes
	nodes      *nodes // nil: the bank is one process
	shop       *http.Server
	people     []demo.Identity
	failures   chan error // of the child processes and the shop
}

// newDemoBank returns a bank of which nothing runs yet. d is needed only by open.
func newDemoBank(ctx context.Context, d *Dev) *demoBank {
	r := &demoBank{dev: d, failures: make(chan error, 3+nodesMax+workersMax)}
	r.core.ctx, r.core.stop = context.WithCancel(context.WithoutCancel(ctx))
	r.bank.ctx, r.bank.stop = context.WithCancel(r.core.ctx)
	return r
}

// supervise runs core, bank and shop until use returns.
func (d *Dev) supervise(ctx context.Context, use func(context.Context, []demo.Identity) error) error {
	r := newDemoBank(ctx, d)
	err := r.open(ctx)
	if err == nil {
		running, cancel := context.WithCancel(ctx)
		defer cancel()
		used := make(chan error, 1)
		go func() { used <- use(running, r.people) }()
		select {
		case err = <-used:
		case err = <-r.failures:
			cancel()
			<-used
		}
	}
	r.close()
	if err != nil && ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	if errors.Is(err, harness.ErrSilent) {
		err = fmt.Errorf("%w; see the logs in %s", err, d.DataDir)
	}
	// An error with its own exit code already says why.
	if coded := new(exit.Error); err != nil && !errors.As(err, &coded) {
		printTail(os.Stderr, d.logs()...)
	}
	return err
}

func say(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }

// open starts core, bank and shop one after the other. After an error, close stops what has been started.
func (r *demoBank) open(ctx context.Context) (err error) {
	d := r.dev
	if d.startsCore() {
		r.start(&r.core, newChild(d.DataDir, "core", "", d.CoreArgs()...))
		if err := r.await(ctx, nil, "http://"+d.CoreAdmin+"/status"); err != nil {
			return err
		}
	}
	if d.HasProvider() {
		r.start(&r.core, newChild(d.DataDir, "provider", "", d.Provider().Args()...))
		if err := r.await(ctx, nil, d.Provider().ReadyURL()); err != nil {
			return err
		}
	}
	// The demo phone reads the customers from demo.json when the bank starts.
	if r.people, err = d.WriteDemo(); err != nil {
		return err
	}
	if d.clustered() {
		err = r.openCluster(ctx)
	} else {
		r.start(&r.bank, newChild(d.DataDir, "bank", "", d.BankArgs()...))
		err = r.await(ctx, nil, "http://"+d.OperatorAddr+"/readyz")
	}
	if err != nil {
		return err
	}
	if err := d.Seed(ctx); err != nil {
		return err
	}
	r.shop, err = d.startShop(r.failures)
	return err
}

// openCluster starts the nodes and what stands in front of them.
func (r *demoBank) openCluster(ctx context.Context) (err error) {
	if r.nodes, err = r.dev.openNodes(ctx); err != nil {
		return err
	}
	if r.dev.behindHAProxy() {
		c, err := r.dev.haproxy()
		if err != nil {
			return err
		}
		r.start(&r.bank, c)
	}
	return r.nodes.start(ctx, r.failed, func(c *child) { r.start(&r.bank, c) })
}

// start runs a child process, with an empty log, until those that it belongs to are stopped.
func (r *demoBank) start(among *processes, c *child) {
	_ = os.Truncate(c.Log, 0) // it may not exist; Run reports a log that cannot be written
	among.all.Go(func() {
		if err := c.Run(among.ctx); err != nil {
			select {
			case r.failures <- err:
			default: // earlier ones end the bank
			}
		}
	})
}

// failed returns a failure, if one has come.
func (r *demoBank) failed() error {
	select {
	case err := <-r.failures:
		return err
	default:
		return nil
	}
}

// await requests a URL until it answers 200 or a child has failed. transport may be nil.
func (r *demoBank) await(ctx context.Context, transport http.RoundTripper, url string) error {
	return harness.Client{Transport: transport}.Await(ctx, url, harness.ReadyLimit, r.failed)
}

// close stops everything, the core last, so that calls inside it are still answered.
func (r *demoBank) close() {
	if r.shop != nil {
		r.shop.Close()
	}
	if r.nodes == nil {
		r.bank.stop()
		r.bank.all.Wait()
	} else {
		r.nodes.close(&r.bank)
	}
	r.core.stop()
	r.core.all.Wait()
}
