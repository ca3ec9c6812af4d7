package measure

import (
	"context"
	"errors"
	"sync"
	"testing"
)

// memory is a store in memory, which rejects the first writes.
type memory struct {
	mu      sync.Mutex
	pairs   map[string][]byte
	refuses int
}

func (m *memory) Put(_ context.Context, key string, value []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refuses--
	if m.refuses >= 0 {
		return errors.New("refused")
	}
	m.pairs[key] = value
	return nil
}

func (m *memory) Get(_ context.Context, key string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.pairs[key], nil
}

func (m *memory) PutAll(ctx context.Context, pairs []Pair) error {
	for _, p := range pairs {
		if err := m.Put(ctx, p.Key, p.Value); err != nil {
			return err
		}
	}
	return nil
}

func (m *memory) GetAll(ctx context.Context, keys []string) ([][]byte, error) {
	values := make([][]byte, len(keys))
	for i, key := range keys {
		values[i], _ = m.Get(ctx, key)
	}
	return values, nil
}

func (m *memory) Shards(context.Context) ([]Shard, error) { return nil, nil }
func (m *memory) Close() error                            { return nil }

// Goal: every key is written once a store has been filled, also in two steps, and gets check it.
func TestFillWritesEveryKey(t *testing.T) {
	m := &memory{pairs: map[string][]byte{}}
	for _, step := range [][2]int{{0, 100}, {100, 1000}} {
		if err := fill(t.Context(), []Client{m}, step[0], step[1], 50); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 1000 {
		if key := Key(i); len(key) != keySize || len(m.pairs[key]) != 50 {
			t.Fatalf("key %q has %d bytes", key, len(m.pairs[key]))
		}
	}
	if len(m.pairs) != 1000 {
		t.Errorf("there are %d keys", len(m.pairs))
	}
	if err := (workload{get, 1, 1000, 50, 0, warmUp}).do(t.Context(), m, nil); err != nil {
		t.Error(err)
	}
	clear(m.pairs)
	if err := (workload{get, 1, 1000, 50, 0, warmUp}).do(t.Context(), m, nil); err == nil {
		t.Error("a get of a missing key succeeded")
	}
}

// Goal: a pipeline puts a value of its own to each key, and its gets check them.
func TestPipelinesHaveSixteenOperations(t *testing.T) {
	m := &memory{pairs: map[string][]byte{}}
	w := workload{pipelinedPut, 1, 1_000_000_000, 1, 0, warmUp}
	if err := w.do(t.Context(), m, []byte("abcdefghijklmnop")); err != nil {
		t.Fatal(err)
	}
	values := map[string]bool{}
	for _, value := range m.pairs {
		values[string(value)] = true
	}
	if len(values) != 16 {
		t.Errorf("the values are %v", values)
	}
	w = workload{pipelinedGet, 1, 1, 1, 0, warmUp}
	if err := w.do(t.Context(), m, nil); err == nil {
		t.Error("gets of a missing key succeeded")
	}
	m.pairs[Key(0)] = []byte("a")
	if err := w.do(t.Context(), m, nil); err != nil {
		t.Error(err)
	}
}

// Goal: a rejected write is an error of a measurement (MEAS-3), but is retried before it begins,
// and while a store is expected to be down.
func TestRefusedWritesAreErrorsOfMeasurements(t *testing.T) {
	m := &memory{pairs: map[string][]byte{}, refuses: 1}
	w := workload{put, 1, 10, 50, 0, warmUp}
	if _, err := w.run(t.Context(), []Client{m}, func() {}); err == nil {
		t.Error("a measurement succeeded although a write was refused")
	}
	m.refuses = fillAttempts - 1
	if err := fill(t.Context(), []Client{m}, 0, 10, 50); err != nil || len(m.pairs) != 10 {
		t.Errorf("%v; there are %d keys", err, len(m.pairs))
	}
	m.refuses = fillAttempts
	if err := fill(t.Context(), []Client{m}, 0, 10, 50); err == nil {
		t.Error("filled a store that refused everything")
	}
	m.refuses = 3
	if err := firstWrite(t.Context(), m, Key(0), nil); err != nil || m.refuses >= 0 {
		t.Errorf("%v; %d refusals left", err, m.refuses)
	}
}

// failingWatcher is a store whose watches fail before they begin.
type failingWatcher struct {
	Client
	err error
}

func (w failingWatcher) Watch(context.Context, []string, func(), func(string)) error { return w.err }

func TestAFailedWatchEndsTheMeasurementWithItsError(t *testing.T) {
	want := errors.New("too many watches")
	ctx, stop := watching(t.Context(), []Client{failingWatcher{err: want}}, [][]string{{"a"}, {"b"}}, nil)
	defer stop()
	if err := context.Cause(ctx); !errors.Is(err, want) {
		t.Fatalf("the context has ended with %v", err)
	}
}
