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
	if err := l.Connect(ctx); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	for i := range loadWorkers {
		l.workers = append(l.workers, &worker{
			load: l, number: i, rng: rand.New(rand.NewPCG(cfg.Seed, uint64(i))), seen: make(map[string]history.Result),
		})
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
	return await(ctx, "a write to succeed", func() (bool, error) {
		n := l.probes.Add(1)
		in := history.Input{
			Kind: history.Put, Key: fmt.Sprintf("%sprobe-%d", l.cfg.Prefix, n%4), Value: fmt.Sprintf("probe-%d", n),
		}
		_, err := l.perform(ctx, loadWorkers, in, false)
		return err == nil, err
	})
}

// FinalReads reads every key that was ever written, each until it succeeds. The workers must have
// stopped.
func (l *Load) FinalReads(ctx context.Context) (keys int, err error) {
	all := make(chan string)
	errs := make([]error, loadWorkers)
	var readers sync.WaitGroup
	for i := range errs {
		readers.Go(func() {
			for key := range all {
				errs[i] = errors.Join(errs[i], l.readOnce(ctx, i, key))
			}
		})
	}
	for _, key := range l.keys() {
		all <- key
		keys++
	}
	close(all)
	readers.Wait()
	return keys, errors.Join(errs...)
}

// readOnce tries to read a key until it succeeds or ctx ends.
func (l *Load) readOnce(ctx context.Context, number int, key string) error {
	return await(ctx, "the final read of key "+key, func() (bool, error) {
		_, err := l.perform(ctx, number, history.Input{Kind: history.Get, Key: key}, false)
		return err == nil, err
	})
}

// keys are all keys that were written to.
func (l *Load) keys() []string {
	seen := make(map[string]bool)
	var keys []string
	for _, op := range l.History().Operations {
		if !seen[op.Key] {
			seen[op.Key] = true
			keys = append(keys, op.Key)
		}
	}
	return keys
}

// perform performs and records one operation; err is why it is not OK.
func (l *Load) perform(ctx context.Context, number int, in history.Input, noSession bool) (history.Result, error) {
	acknowledged := l.acknowledged.Load()
	id := l.recorder.Invoke(uint64(number), in, time.Now().UnixNano())
	result, outcome, err := l.clients[number%len(l.clients)].Do(ctx, in, target.How{NoSession: noSession})
	why := ""
	if err != nil {
		why = err.Error()
	} else if in.Kind != history.Get {
		acknowledged.Add(1)
	}
	l.recorder.Complete(id, outcome, result, why, time.Now().UnixNano())
	return result, err
}

// History is what was recorded so far.
func (l *Load) History() *history.History {
	return l.recorder.History(history.Header{Source: "live", Clock: "wall", Seed: l.cfg.Seed})
}

// worker issues one operation after the other.
type worker struct {
	load   *Load
	number int
	rng    *rand.Rand
	count  int
	// seen is what the worker last saw of each key.
	seen map[string]history.Result
}

func (w *worker) run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		timer.Reset(time.Duration(w.rng.ExpFloat64() * float64(loadThink)))
		select {
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		in, noSession := w.draw()
		// Not ctx: operations are completed, so that few outcomes are unknown.
		result, err := w.load.perform(context.Background(), w.number, in, noSession)
		if known, ok := in.Known(&result); ok && err == nil {
			w.seen[in.Key] = known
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
	known := w.seen[in.Key]
	p := w.rng.IntN(100)
	below := func(share int) bool {
		p -= share
		return p < 0
	}
	w.count++
	switch {
	case below(shareOnce):
		in.Kind, in.Key = history.Put, fmt.Sprintf("%sonce-%d-%d", w.load.cfg.Prefix, w.number, w.count)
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
		in.Value = fmt.Sprintf("%d.%d", w.number, w.count)
	}
	return in, noSession
}
