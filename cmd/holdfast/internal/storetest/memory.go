package storetest

import (
	"context"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/store"
	"github.com/holdfastdb/holdfast/kv/client"
)

type item struct {
	value   []byte
	version uint64
	// ttl is only recorded: nothing expires.
	ttl time.Duration
}

// Memory is a store.Store. Its zero value is not ready; use New.
type Memory struct {
	mu      sync.Mutex
	items   map[string]item
	version uint64
	fail    error
	mode    store.Mode
	failing map[string]error
	before  func()
	nodes   []store.NodeReport
}

// New returns an empty store.
func New() *Memory { return &Memory{items: map[string]item{}, failing: map[string]error{}} }

// Fail makes every further call end with err; nil ends this.
func (m *Memory) Fail(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fail = err
}

// Before makes f run before every further call.
func (m *Memory) Before(f func()) { m.before = f }

// Nodes sets the answer of Status.
func (m *Memory) Nodes(nodes ...store.NodeReport) { m.nodes = nodes }

func (m *Memory) enter() (func(), error) {
	if m.before != nil {
		m.before()
	}
	m.mu.Lock()
	return m.mu.Unlock, m.fail
}

func (m *Memory) write(key, value []byte) store.Written { return m.writeFor(key, value, 0) }

func (m *Memory) writeFor(key, value []byte, ttl time.Duration) store.Written {
	m.version++
	m.items[string(key)] = item{append([]byte(nil), value...), m.version, ttl}
	return store.Written{Version: m.version, Place: store.Place{Partition: 1, Index: m.version, Node: 1}}
}

// Put implements store.Store.
func (m *Memory) Put(_ context.Context, key, value []byte) (store.Written, error) {
	leave, err := m.enter()
	defer leave()
	if err != nil {
		return store.Written{}, err
	}
	return m.write(key, value), nil
}

// PutFor implements store.Store. Here nothing expires.
func (m *Memory) PutFor(ctx context.Context, key, value []byte, _ time.Duration) (store.Written, error) {
	return m.Put(ctx, key, value)
}

// Get implements store.Store.
func (m *Memory) Get(_ context.Context, key []byte, mode store.Mode) (store.Read, error) {
	leave, err := m.enter()
	defer leave()
	m.mode = mode
	return m.read(key, err)
}

func (m *Memory) read(key []byte, err error) (store.Read, error) {
	if err != nil {
		return store.Read{}, err
	}
	it, found := m.items[string(key)]
	return store.Read{Found: found, Value: it.value, Version: it.version}, nil
}

// GetMany implements store.Store.
func (m *Memory) GetMany(_ context.Context, keys [][]byte, mode store.Mode) ([]store.ReadOne, error) {
	leave, err := m.enter()
	defer leave()
	m.mode = mode
	out := make([]store.ReadOne, len(keys))
	var failed error
	for i, key := range keys {
		if out[i].Read, out[i].Err = m.read(key, m.failure(key, err)); out[i].Err != nil {
			failed = out[i].Err
		}
	}
	return out, failed
}

// PutMany implements store.Store.
func (m *Memory) PutMany(_ context.Context, pairs []store.Pair) ([]store.WrittenOne, error) {
	leave, err := m.enter()
	defer leave()
	out := make([]store.WrittenOne, len(pairs))
	stored := 0
	var failed error
	for i, p := range pairs {
		if out[i].Err = m.failure(p.Key, err); out[i].Err != nil {
			failed = out[i].Err
			continue
		}
		out[i].Written = m.writeFor(p.Key, p.Value, p.TTL)
		stored++
	}
	if failed != nil && stored > 0 {
		failed = &store.Error{Ending: store.Unknown, Err: failed}
	}
	return out, failed
}

// failure is what the call for a key ends with.
func (m *Memory) failure(key []byte, all error) error {
	if all != nil {
		return all
	}
	return m.failing[string(key)]
}

// FailAt makes calls of many keys end with err at one of them; nil ends this.
func (m *Memory) FailAt(key string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failing[key] = err
}

// Mode is that of the last read.
func (m *Memory) Mode() store.Mode {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mode
}

// Scan implements store.Store. The cursor is the last key; each page has at most three pairs.
func (m *Memory) Scan(_ context.Context, prefix, cursor []byte, limit int, mode store.Mode) (store.Page, error) {
	leave, err := m.enter()
	defer leave()
	m.mode = mode
	var page store.Page
	if err != nil {
		return page, err
	}
	if limit == 0 || limit > 3 {
		limit = 3
	}
	for _, key := range slices.Sorted(maps.Keys(m.items)) {
		switch {
		case !strings.HasPrefix(key, string(prefix)) || cursor != nil && key <= string(cursor):
		case len(page.Pairs) == limit:
			page.Next = page.Pairs[limit-1].Key
			return page, nil
		default:
			it := m.items[key]
			page.Pairs = append(page.Pairs, store.Pair{Key: []byte(key), Value: it.value, Version: it.version})
		}
	}
	return page, nil
}

// Sorted implements store.Store.
func (m *Memory) Sorted(_ context.Context, prefix []byte, backward bool) iter.Seq2[store.Pair, error] {
	return func(yield func(store.Pair, error) bool) {
		leave, err := m.enter()
		items := maps.Clone(m.items)
		leave()
		if err != nil {
			yield(store.Pair{}, err)
			return
		}
		keys := slices.Sorted(maps.Keys(items))
		if backward {
			slices.Reverse(keys)
		}
		for _, key := range keys {
			it := items[key]
			if strings.HasPrefix(key, string(prefix)) && !yield(store.Pair{Key: []byte(key), Value: it.value, Version: it.version, TTL: it.ttl}, nil) {
				return
			}
		}
	}
}

// RaiseVersions implements store.Store. FailAt with an empty key makes it fail.
func (m *Memory) RaiseVersions(_ context.Context, newest uint64) error {
	leave, err := m.enter()
	defer leave()
	if err = m.failure(nil, err); err == nil {
		m.version = max(m.version, newest)
	}
	return err
}

// Watch implements store.Store. It ends after the present state.
func (m *Memory) Watch(ctx context.Context, spec client.WatchSpec) iter.Seq2[*client.Changes, error] {
	return func(yield func(*client.Changes, error) bool) {
		changes := &client.Changes{Events: []client.Event{{Kind: client.EventReset}}, Token: []byte("position"), Synced: true}
		for p, err := range m.Sorted(ctx, spec.Prefix, false) {
			if err != nil {
				yield(nil, err)
				return
			}
			changes.Events = append(changes.Events, client.Event{Kind: client.EventPut, Key: p.Key, Value: p.Value, Version: p.Version})
		}
		changes.Events = append(changes.Events, client.Event{Kind: client.EventErase, Key: []byte("a\tb")}, client.Event{Kind: client.EventSynced})
		yield(changes, nil)
	}
}

// Erase implements store.Store.
func (m *Memory) Erase(_ context.Context, key []byte) (store.Erased, error) {
	leave, err := m.enter()
	defer leave()
	if err != nil {
		return store.Erased{}, err
	}
	_, found := m.items[string(key)]
	delete(m.items, string(key))
	if !found {
		return store.Erased{}, nil
	}
	m.version++
	return store.Erased{Found: true, Version: m.version}, nil
}

// CompareAndSet implements store.Store.
func (m *Memory) CompareAndSet(_ context.Context, key, value []byte, e store.Expect) (store.Swap, error) {
	leave, err := m.enter()
	defer leave()
	if err != nil {
		return store.Swap{}, err
	}
	it, found := m.items[string(key)]
	var holds bool
	switch {
	case e.Absent:
		holds = !found
	case e.Version != 0:
		holds = found && it.version == e.Version
	default:
		holds = found && string(it.value) == string(e.Value)
	}
	if !holds {
		return store.Swap{Found: found, Version: it.version, Value: it.value}, nil
	}
	return store.Swap{Swapped: true, Version: m.write(key, value).Version}, nil
}

// Increment implements store.Store.
func (m *Memory) Increment(_ context.Context, key []byte, delta int64) (store.Counted, error) {
	leave, err := m.enter()
	defer leave()
	if err != nil {
		return store.Counted{}, err
	}
	n := int64(0)
	if it, found := m.items[string(key)]; found {
		if n, err = strconv.ParseInt(string(it.value), 10, 64); err != nil {
			return store.Counted{}, &store.Error{Ending: store.Denied, Err: err}
		}
	}
	w := m.write(key, strconv.AppendInt(nil, n+delta, 10))
	return store.Counted{Value: n + delta, Version: w.Version}, nil
}

// Txn implements store.Store.
func (m *Memory) Txn(_ context.Context, items []client.Item) (store.Done, error) {
	leave, err := m.enter()
	defer leave()
	done := store.Done{Applied: true, Items: items, Results: make([]client.ItemResult, len(items))}
	if err != nil {
		return store.Done{}, err
	}
	for i, it := range items {
		now, found := m.items[string(it.Key)]
		holds := true
		switch it.Kind {
		case client.KindRequireVersion, client.KindCASVersion:
			holds = now.version == it.ExpectVersion
		case client.KindRequireValue:
			holds = found && string(now.value) == string(it.ExpectValue)
		case client.KindRequireAbsent, client.KindPutIfAbsent:
			holds = !found
		}
		if !holds {
			done.Applied = false
			done.Results[i] = client.ItemResult{Found: found, Value: now.value, Version: now.version}
		}
	}
	for i, it := range items {
		r := &done.Results[i]
		now, found := m.items[string(it.Key)]
		switch {
		case !done.Applied:
		case it.Kind == client.KindGet:
			*r = client.ItemResult{Found: found, Value: now.value, Version: now.version}
		case it.Kind == client.KindErase:
			r.Found = found
			delete(m.items, string(it.Key))
		case it.Kind == client.KindIncrement:
			n, _ := strconv.ParseInt(string(now.value), 10, 64)
			r.Value = strconv.AppendInt(nil, n+it.Delta, 10)
			r.Version = m.write(it.Key, r.Value).Version
		case it.Kind < client.KindRequireVersion:
			r.Version = m.writeFor(it.Key, it.Value, it.TTL).Version
		}
	}
	return done, nil
}

// Status implements store.Store.
func (m *Memory) Status(context.Context) ([]store.NodeReport, error) {
	leave, err := m.enter()
	defer leave()
	return m.nodes, err
}

// Close implements store.Store.
func (m *Memory) Close() error { return nil }
