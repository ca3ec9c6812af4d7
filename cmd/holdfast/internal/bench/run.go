package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
)

// Run is one measurement.
type Run struct {
	Options Options
	// Clients are the connections, over which the concurrent operations are spread.
	Clients []*client.Client
	// Progress, if not nil, is called about once a second.
	Progress func(Tick)

	tally    tally
	recorder *history.SyncRecorder
	prefix   string
	filler   string
	begin    time.Time
	end      time.Time
	table    *timetable
	missed   atomic.Int64
	// fatal ends the run: an error that all further operations would get.
	fatal atomic.Pointer[error]
	stop  context.CancelFunc
}

// Tick counts the operations since the previous tick.
type Tick struct {
	Elapsed time.Duration
	OK      int64
	Failed  int64
}

// Do measures, and returns the report and, if Options.Record is set, the history.
func (r *Run) Do(ctx context.Context) (*Report, *history.History, error) {
	o := &r.Options
	if err := o.Check(); err != nil {
		return nil, nil, err
	}
	r.prefix = o.Prefix + "k"
	r.filler = newFiller(o)
	if o.Record {
		r.recorder = history.NewSyncRecorder()
		r.prefix = fmt.Sprintf("%sbench-%08x-", o.Prefix, rand.Uint32())
	} else if o.Prefill && o.reads() > 0 {
		if err := r.prefill(ctx); err != nil {
			return nil, nil, fmt.Errorf("storing the keys to read: %w", err)
		}
	}
	if o.Rate > 0 {
		r.table = newTimetable(o.Rate, o.Duration)
	}
	ctx, r.stop = context.WithCancel(ctx)
	defer r.stop()
	r.begin = time.Now()
	r.end = r.begin.Add(o.Duration)
	done := r.watch()
	r.each(func(client int) { r.client(ctx, client) })
	took := time.Since(r.begin)
	done()
	if err := r.fatal.Load(); err != nil {
		return nil, r.history(), *err
	}
	return r.tally.report(o, len(r.Clients), took, r.missed.Load()), r.history(), nil
}

func (r *Run) history() *history.History {
	if r.recorder == nil {
		return nil
	}
	return r.recorder.History(history.Header{Source: "bench", Clock: "wall", Seed: r.Options.Seed})
}

// each runs f for every client and waits for all.
func (r *Run) each(f func(client int)) {
	var wg sync.WaitGroup
	for client := range r.Options.Clients {
		wg.Go(func() { f(client) })
	}
	wg.Wait()
}

func (r *Run) conn(worker int) *client.Client { return r.Clients[worker%len(r.Clients)] }

// prefill stores every key once.
func (r *Run) prefill(ctx context.Context) error {
	var next atomic.Int64
	var once sync.Once
	var failed error
	r.each(func(client int) {
		w := newWorkload(&r.Options, client, r.prefix, r.filler)
		for n := next.Add(1) - 1; n < int64(r.Options.Keys); n = next.Add(1) - 1 {
			opCtx, cancel := context.WithTimeout(ctx, r.Options.Timeout)
			_, err := r.conn(client).Put(opCtx, []byte(keyName(r.prefix, int(n), r.Options.KeySize)), []byte(w.value()))
			cancel()
			if err != nil {
				once.Do(func() { failed = outcome.Classify(err, r.Options.Timeout) })
				next.Store(int64(r.Options.Keys))
				return
			}
		}
	})
	return failed
}

// client sends operations, one after the other, until the end.
func (r *Run) client(ctx context.Context, client int) {
	w := newWorkload(&r.Options, client, r.prefix, r.filler)
	for first := true; ctx.Err() == nil; first = false {
		due, more := r.due(ctx, first)
		if !more {
			return
		}
		r.operation(ctx, client, w, due)
	}
}

// due waits until the next operation may begin and returns the time from which its latency counts;
// false at the end. The first operation of a client may begin after the end, because a short run on
// a busy machine would otherwise send nothing, and blame the cluster.
func (r *Run) due(ctx context.Context, first bool) (time.Time, bool) {
	now := time.Now()
	over := !first && !now.Before(r.end)
	if r.table == nil {
		return now, !over
	}
	after, more := r.table.next()
	if !more {
		return time.Time{}, false
	}
	if over {
		r.missed.Add(1 + r.table.drop())
		return time.Time{}, false
	}
	at := r.begin.Add(after)
	return at, sleep.Until(ctx, at)
}

// operation sends one operation and records its outcome.
func (r *Run) operation(ctx context.Context, client int, w *workload, due time.Time) {
	in := w.next()
	ctx, cancel := context.WithTimeout(ctx, r.Options.Timeout)
	defer cancel()
	var id history.OpID
	if r.recorder != nil {
		id = r.recorder.Invoke(w.client, in, time.Now().UnixNano())
	}
	result, err := perform(ctx, r.conn(client), in)
	now := time.Now()
	recorded, message := history.OK, ""
	if err != nil {
		err = outcome.Classify(err, r.Options.Timeout)
		recorded, message = outcomeOf(err), err.Error()
	}
	if r.recorder != nil {
		r.recorder.Complete(id, recorded, result, message, now.UnixNano())
	}
	if err != nil {
		r.failed(err)
		return
	}
	w.saw(in.Key, result.Version)
	r.tally.ok.Add(1)
	switch {
	case in.Kind == history.Get && !result.Found:
		r.tally.notFound.Add(1)
	case in.Kind.Conditional() && !result.Swapped:
		r.tally.conditionFailed.Add(1)
	}
	r.tally.latency(client, in.Kind, now.Sub(due))
}

// failed counts an error, and ends the run if further operations would get it too.
func (r *Run) failed(err error) {
	switch outcome.KindOf(err) {
	case outcome.NotApplied:
		r.tally.notApplied.Add(1)
	case outcome.Denied:
		r.tally.denied.Add(1)
		r.fatal.CompareAndSwap(nil, &err)
		r.stop()
	default:
		r.tally.unknown.Add(1)
	}
}

func outcomeOf(err error) history.Outcome {
	if outcome.KindOf(err) == outcome.Unknown {
		return history.Unknown
	}
	return history.Failed
}

// watch calls Progress every second until the returned function is called.
func (r *Run) watch() (done func()) {
	if r.Progress == nil {
		return func() {}
	}
	quit, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		ticker := time.NewTicker(time.Second)
		defer ticker.Stop()
		var last Tick
		for {
			select {
			case <-quit:
				return
			case now := <-ticker.C:
				sum := Tick{
					Elapsed: now.Sub(r.begin), OK: r.tally.ok.Load(),
					Failed: r.tally.notApplied.Load() + r.tally.unknown.Load() + r.tally.denied.Load(),
				}
				r.Progress(Tick{Elapsed: sum.Elapsed, OK: sum.OK - last.OK, Failed: sum.Failed - last.Failed})
				last = sum
			}
		}
	}()
	return func() {
		close(quit)
		<-ended
	}
}
