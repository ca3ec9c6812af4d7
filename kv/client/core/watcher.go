package core

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"
)

// WatchSpec selects the keys to watch, and says where the watch starts.
type WatchSpec struct {
	// Keys are the keys to watch. If there are none, all keys that begin with Prefix are watched.
	Keys   [][]byte
	Prefix []byte
	// State makes the watch start with the current state of every partition, delivered as a reset
	// (see EventReset). Otherwise the watch reports only the changes from now on.
	State bool
	// Token resumes an earlier watch of the same keys (see Watcher.Take).
	Token []byte
	// Wait is how long a node may wait for changes before it responds that there are none. The
	// default is 30 seconds.
	Wait time.Duration
	// Buffer is roughly how many bytes of keys and values each partition may send before the events
	// are consumed. The default is 64 KiB.
	Buffer int
	// Progress makes the watch report a token without events in more cases: when a resumed watch
	// has started, about once per Wait if writes to other keys have advanced its position, and
	// before the log is compacted past the last token. A watch that is resumed from a recent
	// position is less likely to need a reset.
	Progress bool
	// Patience ends the watch with an error once it has tried for that long to find the leader of
	// one of its partitions. By default it keeps trying.
	Patience time.Duration
	// StateKeys is the number of Keys that one request reads when the watch fetches a state. The
	// default is 100, and it must not exceed Config.MaxBatch.
	StateKeys int
	// StateBytes is the size of buffered events above which an incomplete state is delivered. The
	// default is 4 MiB.
	StateBytes int
	// StateReads bounds the partitions whose state is being fetched at a time. The default is 16.
	StateReads int
}

// EventKind is the type of an Event.
type EventKind uint8

const (
	// EventPut reports that Key has a new value. Between EventReset and EventSynced it describes
	// the current state, so the value may not be new.
	EventPut EventKind = iota + 1
	// EventDelete reports that Key was deleted or has expired.
	EventDelete
	// EventReset reports that the individual changes since the partition's last event are not
	// available. The partition's current state follows as EventPut events.
	EventReset
	// EventSynced ends a reset. Keys of the partition that did not appear since EventReset do not
	// exist.
	EventSynced
)

// EventErase is an alias of EventDelete.
const EventErase = EventDelete

// Event is a change of a key, or marks the start or the end of a partition's reset.
type Event struct {
	Kind EventKind
	// Partition is 0 in an unsharded cluster. All events of a key have the same Partition.
	Partition  int
	Key, Value []byte
	// Version is the version of the change. It increases with each change of the key.
	Version uint64
}

// Watcher is the state machine of a watch over keys in any partitions (CORE-22). It returns
// operations to submit to a Core, and turns their results into events. Like Core, it is
// single-threaded and deterministic.
//
// Each partition sends only a limited amount before its events are taken (WatchSpec.Buffer), so a
// slow consumer needs little memory, both in the client and on the nodes.
type Watcher struct {
	spec   WatchSpec
	sum    keysSum
	layout *table
	parts  []*watchedPart
	// marks has an entry for each part. Every token needs all of them, so they are contiguous in
	// memory.
	marks []mark
	begun bool
	// idle is the number of parts without an operation in progress. It lets Ops return at once
	// while all parts are waiting for changes.
	idle int
	// reads is the number of operations in progress that read a partition's state.
	reads int
	// filled are the parts that have events, and size is the total size of these events.
	filled []*watchedPart
	size   int
	// reported is the last token that the caller got, and positioned says whether it has a position
	// in every partition. renewals counts the results without changes since then.
	reported   []byte
	positioned bool
	renewals   int
}

// watchedPart is the watch of one partition.
type watchedPart struct {
	watcher *Watcher
	number  int
	keys    [][]byte
	mark    *mark
	// after is the index up to which all changes have been turned into events. If it is 0, the
	// state must be read first, unless fromNow is set.
	after   uint64
	fromNow bool
	// wait is WatchOp.Wait for the next request. It grows with the age of the watch, because a
	// request may stay on the node for that long after the watch has ended.
	wait time.Duration
	// reading is set while the state is being read. The read continues at cursor for a prefix, or
	// with the keys in rest. covered records which key ranges have been read, and at which index.
	reading bool
	cursor  []byte
	rest    [][]byte
	covered []coveredKeys
	// stalled is set if the last response did not advance the position.
	stalled bool
	// busy is set while an operation is in progress.
	busy bool
	// events wait to be taken, and size is the size of their keys and values.
	events []Event
	size   int
}

// mark is the state of a part that tokens and Synced depend on.
type mark struct {
	// after is the position to resume from, or 0 if the state must be read again.
	after uint64
	// synced is set if the part has a position and its state is not being read.
	synced bool
}

// setMark is called whenever the part may have changed.
func (p *watchedPart) setMark() {
	*p.mark = mark{synced: p.after > 0 && !p.reading}
	if !p.reading && len(p.covered) == 0 {
		p.mark.after = p.after
	}
}

// coveredKeys is a range of keys that was read at index. It starts after the previous range and
// ends with last, or is unbounded if last is nil.
type coveredKeys struct {
	last  []byte
	index uint64
}

const (
	// defaultWait is the default of WatchSpec.Wait.
	defaultWait = 30 * time.Second
	// defaultBuffer is the default of WatchSpec.Buffer.
	defaultBuffer = 64 << 10
	// firstWait caps the wait of a new watch.
	firstWait = time.Second
	// stalledWait is the wait of a watch that has to catch up, but whose last request brought it no
	// further, because the leader is still applying entries. Without it
	// the client would repeat that request as fast as the network allows.
	stalledWait = 10 * time.Millisecond
	// These are the defaults of WatchSpec.StateKeys and StateBytes.
	defaultStateKeys, defaultStateBytes = 100, 4 << 20
	// DefaultStateReads is the default of WatchSpec.StateReads.
	DefaultStateReads = 16
)

// NewWatcher starts a watch. It copies the slices in spec.
func NewWatcher(spec WatchSpec) *Watcher {
	spec.Prefix, spec.Token = bytes.Clone(spec.Prefix), bytes.Clone(spec.Token)
	keys := make([][]byte, len(spec.Keys))
	for i, key := range spec.Keys {
		keys[i] = bytes.Clone(key)
	}
	slices.SortFunc(keys, bytes.Compare)
	spec.Keys, spec.Wait, spec.Buffer = slices.CompactFunc(keys, bytes.Equal), cmp.Or(spec.Wait, defaultWait), cmp.Or(spec.Buffer, defaultBuffer)
	spec.StateKeys = cmp.Or(max(spec.StateKeys, 0), defaultStateKeys)
	spec.StateBytes = cmp.Or(max(spec.StateBytes, 0), defaultStateBytes)
	spec.StateReads = cmp.Or(max(spec.StateReads, 0), DefaultStateReads)
	return &Watcher{spec: spec, sum: sumKeys(&spec)}
}

// Ops returns the operations to submit now. They have no deadline. Pass the Tag of each to Done
// along with its result.
func (w *Watcher) Ops() (ops []Op) {
	if !w.begun {
		w.begun = true
		return []Op{{Kind: Watch, Watch: &WatchOp{Partition: -1}}}
	}
	if w.idle == 0 {
		return nil
	}
	for _, p := range w.parts {
		if !p.busy && !w.due(p) && (!p.reading || w.reads < w.spec.StateReads) {
			if p.reading {
				w.reads++
			}
			p.busy = true
			w.idle--
			op := p.next()
			op.Tag = p
			ops = append(ops, op)
		}
	}
	return ops
}

// next returns the partition's next operation.
func (p *watchedPart) next() Op {
	spec := &p.watcher.spec
	switch {
	case p.reading && len(p.keys) > 0:
		op := Op{Kind: Batch}
		for _, key := range p.rest[:min(len(p.rest), spec.StateKeys)] {
			op.Items = append(op.Items, Item{Kind: Get, Key: key})
		}
		return op
	case p.reading:
		return Op{Kind: Scan, Prefix: spec.Prefix, Cursor: p.cursor}
	}
	op := WatchOp{Partition: p.number, Keys: p.keys, After: p.after, Wait: p.wait, Credit: spec.Buffer, Patience: spec.Patience}
	if len(p.keys) == 0 {
		op.Prefix = spec.Prefix
	}
	if len(p.covered) > 0 {
		// The watch cannot be resumed until it has caught up with the state that it read.
		op.Wait = 0
		if p.stalled {
			op.Wait = stalledWait
		}
	}
	return Op{Kind: Watch, Watch: &op}
}

// Buffered returns the size of the keys and values in the events that wait to be taken.
func (w *Watcher) Buffered() int { return w.size }

// due reports whether a partition's events are ready to be taken. A small state is delivered only
// once it is complete.
func (w *Watcher) due(p *watchedPart) bool {
	return len(p.events) > 0 && (!p.reading || w.size > w.spec.StateBytes)
}

// Done consumes a result of a successful operation. It returns an error if the watch cannot
// continue.
func (w *Watcher) Done(tag any, r *Result) error {
	p, ok := tag.(*watchedPart)
	if !ok {
		return w.begin(r.Watched.Layout.table)
	}
	defer p.setMark()
	if p.reading {
		w.reads--
	}
	if r.Watched == nil || !r.Watched.More {
		p.busy = false
		w.idle++
	}
	switch {
	case p.reading && len(p.keys) > 0:
		p.readKeys(r)
	case p.reading:
		return p.readPage(r)
	case r.Watched.HistoryGone:
		p.after, p.fromNow = 0, false
	case p.after == 0 && !p.fromNow:
		p.reset(r.Index)
	default:
		p.fromNow = false
		p.follow(r)
	}
	return nil
}

// begin divides the watch into partitions.
func (w *Watcher) begin(layout *table) error {
	w.layout = layout
	add := func(number int, keys [][]byte) {
		w.parts = append(w.parts, &watchedPart{watcher: w, number: number, keys: keys, fromNow: !w.spec.State, wait: min(firstWait, w.spec.Wait)})
	}
	one, isOne := layout.partitionOfAll(w.spec.Prefix)
	switch {
	case layout.partitions == 0:
		add(0, w.spec.Keys)
	case len(w.spec.Keys) > 0:
		of := make(map[int][][]byte)
		for _, key := range w.spec.Keys {
			p := layout.partitionOf(key)
			of[p] = append(of[p], key)
		}
		for number := 1; number <= layout.partitions; number++ {
			if len(of[number]) > 0 {
				add(number, of[number])
			}
		}
	case isOne:
		add(one, nil)
	default:
		for number := 1; number <= layout.partitions; number++ {
			add(number, nil)
		}
	}
	w.idle, w.marks = len(w.parts), make([]mark, len(w.parts))
	for i, p := range w.parts {
		p.mark = &w.marks[i]
		p.setMark()
		if len(p.keys) > maxWatchKeys {
			return fmt.Errorf("%d of the keys are in one partition, and a watch has at most %d there: use several watches", len(p.keys), maxWatchKeys)
		}
	}
	if len(w.spec.Token) > 0 {
		return w.resume()
	}
	return nil
}

// reset starts reading the partition's state. The watch then continues with the changes after
// index.
func (p *watchedPart) reset(index uint64) {
	p.after, p.reading, p.covered, p.stalled = index, true, nil, false
	p.rest = p.keys
	at := position{partition: uint64(p.number), partitions: uint64(p.watcher.layout.partitions), seed: p.watcher.layout.seed, prefix: p.watcher.spec.Prefix}
	p.cursor = at.cursor()
	p.event(&Event{Kind: EventReset})
}

func (p *watchedPart) event(e *Event) {
	e.Partition = p.number
	if len(p.events) == 0 {
		p.watcher.filled = append(p.watcher.filled, p)
	}
	p.events = append(p.events, *e)
	size := len(e.Key) + len(e.Value)
	p.size += size
	p.watcher.size += size
}

func (p *watchedPart) put(key, value []byte, version uint64) {
	p.event(&Event{Kind: EventPut, Key: key, Value: value, Version: version})
}

// readKeys handles the state of a batch of keys.
func (p *watchedPart) readKeys(r *Result) {
	for i := range r.Items {
		if x := &r.Items[i]; x.Found {
			p.put(p.rest[i], x.Value, x.Version)
		}
	}
	p.covered = append(p.covered, coveredKeys{p.rest[len(r.Items)-1], r.Index})
	p.rest = p.rest[len(r.Items):]
	if len(p.rest) == 0 {
		p.synced()
	}
}

// readPage handles a page of the state.
func (p *watchedPart) readPage(r *Result) error {
	for _, x := range r.Pairs {
		p.put(x.Key, x.Value, x.Version)
	}
	next := position{}
	if r.Cursor != nil {
		var err error
		if next, err = readCursor(r.Cursor); err != nil {
			return err
		}
	}
	if r.Cursor == nil || next.partition != uint64(p.number) {
		p.covered = append(p.covered, coveredKeys{nil, r.Index})
		p.synced()
		return nil
	}
	p.covered = append(p.covered, coveredKeys{next.after, r.Index})
	p.cursor = r.Cursor
	return nil
}

func (p *watchedPart) synced() {
	p.reading, p.cursor, p.rest = false, nil, nil
	p.event(&Event{Kind: EventSynced})
	p.uncover()
}

// uncover forgets the covered ranges once the position has reached all of their indexes.
func (p *watchedPart) uncover() {
	if !slices.ContainsFunc(p.covered, func(x coveredKeys) bool { return x.index > p.after }) {
		p.covered = nil
	}
}

// follow turns changes into events, except for those that the state already included.
func (p *watchedPart) follow(r *Result) {
	for _, c := range r.Watched.Changes {
		i := slices.IndexFunc(p.covered, func(x coveredKeys) bool { return x.last == nil || bytes.Compare(c.Key, x.last) <= 0 })
		if i >= 0 && c.Index <= p.covered[i].index {
			continue
		}
		if c.Erased {
			p.event(&Event{Kind: EventDelete, Key: c.Key, Version: c.Version})
		} else {
			p.put(c.Key, c.Value, c.Version)
		}
	}
	switch {
	case len(r.Watched.Changes) > 0 || p.after == 0:
	case r.Watched.More: // the node expects the old position to become useless
		p.watcher.renewals = len(p.watcher.parts)
	default:
		p.wait = min(2*p.wait, p.watcher.spec.Wait)
		p.watcher.renewals++
	}
	p.stalled = r.Index <= p.after
	p.after = max(p.after, r.Index)
	p.uncover()
}

// Take returns the events that are ready, and a token that resumes the watch after them, even in
// another process. A resumed watch misses no change unless it reports EventReset.
//
// Take returns a token without events as soon as the watch has a position in every partition, so
// that a watch that has seen no change can be resumed too; see also WatchSpec.Progress. If there is
// nothing new, both results are nil.
func (w *Watcher) Take() (events []Event, token []byte) {
	w.filled = slices.DeleteFunc(w.filled, func(p *watchedPart) bool {
		if !w.due(p) {
			return false
		}
		if events == nil {
			events = p.events
		} else {
			events = append(events, p.events...)
		}
		w.size -= p.size
		p.events, p.size = nil, 0
		return true
	})
	progressed := w.spec.Progress && w.renewals >= len(w.parts)
	if w.layout == nil || len(events) == 0 && !progressed && (w.positioned || !w.hasPositions()) {
		return nil, nil
	}
	token = w.token()
	unchanged := bytes.Equal(token, w.reported)
	w.reported, w.positioned, w.renewals = token, w.hasPositions(), 0
	if len(events) == 0 && unchanged {
		return nil, nil
	}
	return events, token
}

// hasPositions reports whether a token would continue every partition without a reset.
func (w *Watcher) hasPositions() bool {
	return !slices.ContainsFunc(w.marks, func(m mark) bool { return m.after == 0 })
}

// Synced reports whether the watch has started in every partition, and no partition's state is
// being read.
func (w *Watcher) Synced() bool {
	return w.layout != nil && !slices.ContainsFunc(w.marks, func(m mark) bool { return !m.synced })
}
