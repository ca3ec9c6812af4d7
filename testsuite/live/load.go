package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
)

// LoadConfig configures a Load. Zero fields have the defaults in parentheses.
type LoadConfig struct {
	// Endpoints are the nodes.
	Endpoints []string
	// Seed chooses operations, keys and pauses.
	Seed uint64
	// Prefix begins all keys, so that several loads can share a cluster.
	Prefix string
	// Keys is the number of keys that all workers share (30).
	Keys int
	// OpTimeout bounds one operation (10 s).
	OpTimeout time.Duration
	// TLSDir is the directory with the clients' certificates.
	TLSDir string
	// Sessions makes every write use a session, so that it is retried after doubt.
	Sessions bool
}

const (
	loadClients = 3
	loadWorkers = 12
	// loadThink is the mean pause of a worker between operations.
	loadThink = 3 * time.Millisecond
)

// Load is clients at work, with the record of what they saw. It is safe for concurrent use.
type Load struct {
	cfg      LoadConfig
	clients  []holdfastClient
	recorder *history.SyncRecorder
	// actors has the actor of each worker, and then the one of FirstWrite.
	actors []*Actor
	// acknowledged counts the writes that began after the last call of Work.
	acknowledged atomic.Pointer[atomic.Int64]
	probes       atomic.Int64

	stop    context.CancelFunc
	working sync.WaitGroup
	workers []*worker
}

// NewLoad connects the clients. They do nothing before Start.
func NewLoad(ctx context.Context, cfg LoadConfig) (*Load, error) {
	cfg.Keys, cfg.OpTimeout = cmp.Or(cfg.Keys, 30), cmp.Or(cfg.OpTimeout, 10*time.Second)
	l := &Load{cfg: cfg, recorder: history.NewSyncRecorder()}
	l.acknowledged.Store(new(atomic.Int64))
	for i := range loadWorkers + 1 {
		l.actors = append(l.actors, &Actor{Number: i, Recorder: l.recorder})
	}
	for i, a := range l.actors[:loadWorkers] {
		l.workers = append(l.workers, &worker{Actor: a, load: l, rng: rand.New(rand.NewPCG(cfg.Seed, uint64(i)))})
	}
	if err := l.Connect(ctx); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// Connect replaces the clients by new ones, which accept any cluster. The workers must have
// stopped.
func (l *Load) Connect(ctx context.Context) error {
	if err := l.Close(); err != nil {
		return err
	}
	l.clients = nil
	for i := range loadClients {
		c, err := connect(ctx, l.cfg.Endpoints, i, client.Config{RequestTimeout: l.cfg.OpTimeout, TLSDir: l.cfg.TLSDir, Seed: l.cfg.Seed*1000 + uint64(i) + 1})
		if err != nil {
			return err
		}
		l.clients = append(l.clients, holdfastClient{Client: c})
	}
	for i, a := range l.actors {
		a.Client = l.clients[i%loadClients]
	}
	return nil
}

// Start lets the workers work until Stop.
func (l *Load) Start() {
	var ctx context.Context
	ctx, l.stop = context.WithCancel(context.Background())
	for _, w := range l.workers {
		l.working.Go(func() { w.run(ctx) })
	}
}

// Stop waits for the current operations, and begins no more.
func (l *Load) Stop() {
	if l.stop != nil {
		l.stop()
	}
	l.working.Wait()
}

// Close stops the workers and ends the clients.
func (l *Load) Close() error {
	l.Stop()
	var errs []error
	for _, c := range l.clients {
		errs = append(errs, c.Close())
	}
	return errors.Join(errs...)
}

// Work waits until so many writes were acknowledged that began after the call.
func (l *Load) Work(ctx context.Context, writes int64) error {
	have := new(atomic.Int64)
	l.acknowledged.Store(have)
	return await(ctx, fmt.Sprintf("%d acknowledged writes", writes), func() (bool, error) {
		return have.Load() >= writes, fmt.Errorf("%d writes were acknowledged", have.Load())
	})
}

// FirstWrite writes until it succeeds, each time with a new value.
func (l *Load) FirstWrite(ctx context.Context) error {
	return l.actors[loadWorkers].Insist(ctx, history.Put, fmt.Sprintf("%sprobe-%d", l.cfg.Prefix, l.probes.Add(1)%4))
}

// FinalReads reads every key of the history, each until it succeeds, and returns how many keys
// there are. The workers must have stopped.
func (l *Load) FinalReads(ctx context.Context) (keys int, err error) {
	seen, shares := map[string]bool{}, make([][]string, len(l.actors))
	for _, op := range l.History().Operations {
		if !seen[op.Key] {
			seen[op.Key] = true
			reader := len(seen) % len(shares)
			shares[reader] = append(shares[reader], op.Key)
		}
	}
	return len(seen), Finish(ctx, l.actors, func(a *Actor) []string { return shares[a.Number] }, history.Get)
}

// History is what was recorded so far.
func (l *Load) History() *history.History {
	return l.recorder.History(history.Header{Source: "live", Clock: "wall", Seed: l.cfg.Seed})
}

// worker issues one operation after the other.
type worker struct {
	*Actor
	load  *Load
	rng   *rand.Rand
	count int
}

func (w *worker) run(ctx context.Context) {
	for sleep.For(ctx, time.Duration(w.rng.ExpFloat64()*float64(loadThink))) {
		in, noSession := w.draw()
		acknowledged := w.load.acknowledged.Load()
		// Not ctx: operations are completed, so that few outcomes are unknown.
		answer := w.Do(context.Background(), in, target.How{NoSession: noSession})
		if answer.Outcome == history.OK && in.Kind != history.Get {
			acknowledged.Add(1)
		}
	}
}

// The shares of operations, in percent; the rest are gets.
const (
	shareOnce     = 5 // puts under keys of their own (PROC-4)
	sharePut      = 30
	shareErase    = 8
	shareVersion  = 8
	shareValue    = 8
	shareIfAbsent = 8
	// shareNoSession is the share of puts without a session, which are not sent again after doubt.
	shareNoSession = 40
)

// draw chooses the next operation.
func (w *worker) draw() (in history.Input, noSession bool) {
	in.Key = fmt.Sprintf("%skey-%02d", w.load.cfg.Prefix, w.rng.IntN(w.load.cfg.Keys))
	known := w.Seen(in.Key)
	p := w.rng.IntN(100)
	below := func(share int) bool {
		p -= share
		return p < 0
	}
	w.count++
	switch {
	case below(shareOnce):
		in.Kind, in.Key = history.Put, fmt.Sprintf("%sonce-%d-%d", w.load.cfg.Prefix, w.Number, w.count)
	case below(sharePut):
		in.Kind = history.Put
		noSession = w.rng.IntN(100) < shareNoSession && !w.load.cfg.Sessions
	case below(shareErase):
		in.Kind = history.Erase
	case below(shareVersion) && known.Version != 0:
		in.Kind, in.ExpectVersion = history.CASVersion, known.Version
	case below(shareValue) && known.Value != "":
		in.Kind, in.ExpectValue = history.CASValue, known.Value
	case below(shareIfAbsent):
		in.Kind = history.PutIfAbsent
	default:
		in.Kind = history.Get
	}
	if in.Kind.CarriesValue() {
		in.Value = fmt.Sprintf("%d.%d", w.Number, w.count)
	}
	return in, noSession
}
