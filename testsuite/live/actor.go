package live

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
)

// Actor performs operations on registers through a client of any store, and records them as one
// process of a history. The operations come from a plan or from a Load. It is safe for concurrent
// use.
type Actor struct {
	// Number identifies the actor in the history.
	Number   int
	Client   target.Client
	Recorder *history.SyncRecorder

	// values counts the values that Insist has made up.
	values atomic.Int64
	mu     sync.Mutex
	seen   map[string]history.Result
}

// Seen returns what the actor last saw of a key, which conditional writes can expect.
func (a *Actor) Seen(key string) history.Result {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.seen[key]
}

// Do performs and records one operation.
func (a *Actor) Do(ctx context.Context, in history.Input, how target.How) target.Answer {
	return a.Record([]history.Input{in}, func() []target.Answer {
		result, outcome, why := a.Client.Do(ctx, in, how)
		return []target.Answer{{Result: result, Outcome: outcome, Why: why}}
	})[0]
}

// Record records the operations of one request, from its call to its return. The request must
// return an answer for each input, in the same order.
func (a *Actor) Record(ins []history.Input, request func() []target.Answer) []target.Answer {
	ids := make([]history.OpID, len(ins))
	for i, in := range ins {
		ids[i] = a.Recorder.Invoke(uint64(a.Number), in, time.Now().UnixNano())
	}
	answers := request()
	now := time.Now().UnixNano()
	for i, answer := range answers {
		if answer.Outcome != history.OK {
			a.Recorder.Complete(ids[i], answer.Outcome, history.Result{}, fmt.Sprint(answer.Why), now)
			continue
		}
		a.Recorder.Complete(ids[i], history.OK, answer.Result, "", now)
		if known, ok := ins[i].Known(&answer.Result); ok {
			a.remember(ins[i].Key, known)
		}
	}
	return answers
}

func (a *Actor) remember(key string, known history.Result) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.seen == nil {
		a.seen = map[string]history.Result{}
	}
	a.seen[key] = known
}

// retryPause is the time between two attempts of Insist.
const retryPause = 20 * time.Millisecond

// Insist repeats a get or a put until it is acknowledged or ctx ends. Each attempt of a put writes
// a new value (PROC-4).
func (a *Actor) Insist(ctx context.Context, kind history.Kind, key string) error {
	for attempt := 1; ; attempt++ {
		in := history.Input{Kind: kind, Key: key}
		if kind == history.Put {
			in.Value = fmt.Sprintf("final-%d-%s-%d", a.Number, key, a.values.Add(1))
		}
		answer := a.Do(ctx, in, target.How{})
		if answer.Outcome == history.OK {
			return nil
		}
		if !sleep.For(ctx, retryPause) {
			return fmt.Errorf("client %d did not get through with a %s of %q within the bound (attempts: %d), at last: %w",
				a.Number, kind, key, attempt, answer.Why)
		}
	}
}

// Finish performs the final operations of a history, which show lost writes. The actors work
// concurrently. Each insists on operations of the given kinds, in order, for each of its keys.
func Finish(ctx context.Context, actors []*Actor, keys func(*Actor) []string, kinds ...history.Kind) error {
	errs := make([]error, len(actors))
	var working sync.WaitGroup
	for i, a := range actors {
		working.Go(func() { errs[i] = a.finish(ctx, keys(a), kinds) })
	}
	working.Wait()
	return errors.Join(errs...)
}

func (a *Actor) finish(ctx context.Context, keys []string, kinds []history.Kind) error {
	for _, key := range keys {
		for _, kind := range kinds {
			if err := a.Insist(ctx, kind, key); err != nil {
				return err
			}
		}
	}
	return nil
}
