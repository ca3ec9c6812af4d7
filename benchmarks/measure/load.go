package measure

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

const (
	warmUp = time.Second
	// fillers is how many batches are written at a time before a measurement.
	fillers = 32
	// fillAttempts bounds the attempts to write such a batch.
	fillAttempts = 5
)

// each runs a function in n goroutines, each with one of the clients, and returns the first error.
// It cancels the others' context.
func each(ctx context.Context, clients []Client, n int, do func(ctx context.Context, i int, c Client) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			if err := do(ctx, i, clients[i%len(clients)]); err != nil {
				cancel(err)
			}
		})
	}
	all.Wait()
	return context.Cause(ctx)
}

// distribute is like each, but shares the numbers from 0 to n-1 among a few goroutines.
func distribute(ctx context.Context, clients []Client, workers, n int, do func(ctx context.Context, i int, c Client) error) error {
	var next atomic.Int64
	return each(ctx, clients, workers, func(ctx context.Context, _ int, c Client) error {
		for i := next.Add(1) - 1; i < int64(n); i = next.Add(1) - 1 {
			if err := do(ctx, int(i), c); err != nil {
				return err
			}
		}
		return nil
	})
}

// fill writes the keys with the numbers from to to-1.
func fill(ctx context.Context, clients []Client, from, to, valueSize int) error {
	return fillWith(ctx, clients, from, to, valueSize, Key)
}

// fillWith is fill with other names for the keys.
func fillWith(ctx context.Context, clients []Client, from, to, valueSize int, key func(int) string) error {
	batch := max(1, min(maxBatch, maxBatchBytes/(keySize+valueSize)))
	batches := (to - from + batch - 1) / batch
	return distribute(ctx, clients, fillers, batches, func(ctx context.Context, n int, c Client) error {
		first, values := from+n*batch, newValues()
		var pairs []Pair
		for i := first; i < min(first+batch, to); i++ {
			value := make([]byte, valueSize)
			_, _ = values.Read(value)
			pairs = append(pairs, Pair{key(i), value})
		}
		if err := putAll(ctx, c, pairs); err != nil {
			return fmt.Errorf("writing keys: %w", err)
		}
		return nil
	})
}

// putAll retries a batch that fails, because stores may reject writes at full speed.
func putAll(ctx context.Context, c Client, pairs []Pair) (err error) {
	for range fillAttempts {
		once, cancel := context.WithTimeout(ctx, operationTimeout)
		err = c.PutAll(once, pairs)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
	}
	return err
}

// warm reads each key, so that the measured gets find in memory what fits there, as in a store that
// has run for long.
func warm(ctx context.Context, clients []Client, keys int) error {
	return distribute(ctx, clients, 8*fillers, keys, func(ctx context.Context, i int, c Client) error {
		if _, err := c.Get(ctx, Key(i)); err != nil {
			return fmt.Errorf("reading keys: %w", err)
		}
		return nil
	})
}

// newValues returns a source of bytes that cannot be compressed.
func newValues() *rand.ChaCha8 {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], rand.Uint64())
	return rand.NewChaCha8(seed)
}

// workload is an operation, repeated by many clients on random keys.
type workload struct {
	operation                string
	clients, keys, valueSize int
	// from is the number of the first key.
	from int
	// warmUp comes before the measurement.
	warmUp time.Duration
}

const (
	put = "put"
	get = "get"
)

// do executes one operation, or one pipeline. value has the bytes for all puts.
func (w workload) do(ctx context.Context, c Client, value []byte) error {
	ctx, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()
	number := rand.IntN(w.keys)
	key := Key(w.from + number)
	switch w.operation {
	case put:
		return c.Put(ctx, key, value)
	case pipelinedPut:
		return w.putPipeline(ctx, c, value)
	case pipelinedGet:
		return w.getPipeline(ctx, c)
	case Txn:
		t, ok := c.(Transactor)
		if !ok {
			return errors.New("the store has no transactions")
		}
		other := (number + 1 + rand.IntN(max(w.keys-1, 1))) % w.keys
		return t.PutTogether(ctx, []Pair{{key, value}, {Key(w.from + other), value}})
	}
	found, err := c.Get(ctx, key)
	if err == nil && len(found) != w.valueSize {
		err = fmt.Errorf("key %s has a value of %d bytes instead of %d", key, len(found), w.valueSize)
	}
	return err
}

// run executes the workload. It returns the latencies of the operations that began and ended while
// measured ran, in ascending order.
func (w workload) run(ctx context.Context, clients []Client, measured func()) ([]time.Duration, error) {
	latencies, err := closedLoop(ctx, clients, w.clients, w.warmUp, measured, func(_ int, c Client) step {
		value, values := make([]byte, w.atOnce()*w.valueSize), newValues()
		s := step{do: func(ctx context.Context) error { return w.do(ctx, c, value) }}
		if !w.reads() {
			s.prepare = func() { _, _ = values.Read(value) }
		}
		return s
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", w.operation, err)
	}
	return latencies, nil
}

// step is what one worker of a closed loop repeats. prepare is not timed, and may be nil.
type step struct {
	prepare func()
	do      func(ctx context.Context) error
}

// closedLoop lets n workers repeat their steps, and calls measured after the warm-up. It returns
// the latencies of the steps that began and ended while measured ran, in ascending order.
func closedLoop(ctx context.Context, clients []Client, n int, warmUp time.Duration, measured func(), stepOf func(worker int, c Client) step) ([]time.Duration, error) {
	const (
		warming = iota
		measuring
		done
	)
	var phase atomic.Int32
	latencies := make([][]time.Duration, n)
	finished := make(chan error, 1)
	go func() {
		finished <- each(ctx, clients, n, func(ctx context.Context, i int, c Client) error {
			for s := stepOf(i, c); phase.Load() != done; {
				if s.prepare != nil {
					s.prepare()
				}
				counts, begin := phase.Load() == measuring, time.Now()
				if err := s.do(ctx); err != nil {
					return err
				}
				if took := time.Since(begin); counts && phase.Load() == measuring {
					latencies[i] = append(latencies[i], took)
				}
			}
			return nil
		})
	}()
	sleep.For(ctx, warmUp)
	phase.Store(measuring)
	measured()
	phase.Store(done)
	if err := <-finished; err != nil {
		return nil, err
	}
	all := slices.Concat(latencies...)
	if len(all) == 0 {
		return nil, errors.New("no operation ended in time: give a longer --duration")
	}
	slices.Sort(all)
	return all, nil
}
