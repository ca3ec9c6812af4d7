package core

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/ordered"
)

// MaxTxnListKeys is the most keys that the lists of one transaction may cover in total.
const MaxTxnListKeys = kvop.MaxRangeKeys

// txLists is what an attempt knows about ranges of keys (CORE-30).
type txLists struct {
	// fetched are the results of the attempt's List operations, and bytes is their size.
	fetched ordered.RangeList[*fetchedRange]
	bytes   int
	// seen are the parts of them that the function has seen, which must not change. They have
	// seenKeys keys.
	seen     ordered.RangeList[seenRange]
	seenKeys int
}

// fetchedRange is the content of a range at one point in time.
type fetchedRange struct {
	// keys is the range that pairs describes completely. The pairs are in ascending order.
	keys      kvop.Range
	pairs     []Pair
	hasValues bool
}

// seenRange is a part of a fetchedRange.
type seenRange struct {
	keys   kvop.Range
	source *fetchedRange
	// spec is the function's list.
	spec *ListSpec
}

// within returns the pairs in a range.
func (f *fetchedRange) within(r kvop.Range) []Pair {
	position := func(key []byte) int {
		i, _ := slices.BinarySearchFunc(f.pairs, key, func(p Pair, key []byte) int { return bytes.Compare(p.Key, key) })
		return i
	}
	switch {
	case r.Empty():
		return nil
	case len(r.To) == 0:
		return f.pairs[position(r.From):]
	}
	return f.pairs[position(r.From):position(r.To)]
}

// begins reports whether f has the end of a range at which a list begins, and the values if the
// list needs them.
func (f *fetchedRange) begins(spec *ListSpec) bool {
	r := spec.Range()
	start := kvop.Range{From: f.keys.From}
	if spec.Reverse {
		start = kvop.Range{To: f.keys.To}
	}
	return r.Within(start) && (f.hasValues || spec.KeysOnly || spec.CountOnly)
}

// sourcesFor returns the fetched ranges at which a list begins.
func (l *txLists) sourcesFor(spec *ListSpec) []*fetchedRange {
	keys := spec.Range()
	if !spec.Reverse {
		keys = rangeOfKey(keys.From)
	}
	overlapping := l.fetched.Overlapping(string(keys.From), string(keys.To))
	return slices.DeleteFunc(overlapping, func(f *fetchedRange) bool { return !f.begins(spec) })
}

// record adds the result of a List operation.
func (l *txLists) record(spec *ListSpec, r *Result) {
	f := &fetchedRange{keys: spec.Range(), pairs: slices.Clone(r.Pairs), hasValues: !spec.KeysOnly}
	if r.More {
		f.keys = f.keys.Through(f.pairs[len(f.pairs)-1].Key, spec.Reverse)
	}
	if spec.Reverse {
		slices.Reverse(f.pairs)
	}
	l.add(f)
}

func (l *txLists) add(f *fetchedRange) {
	l.fetched.Add(string(f.keys.From), string(f.keys.To), f)
	l.bytes += pairBytes(f.pairs)
}

// protect makes the attempt depend on a part of a fetched range.
func (l *txLists) protect(s seenRange) error {
	within := func(a, b seenRange) bool { return a.source == b.source && a.keys.Within(b.keys) }
	if slices.ContainsFunc(l.seen.Containing(s.keys.From), func(old seenRange) bool { return within(s, old) }) {
		return nil
	}
	keys := l.seenKeys + len(s.source.within(s.keys))
	var replaced []kvop.Range
	for _, old := range l.seen.Overlapping(string(s.keys.From), string(s.keys.To)) {
		if within(old, s) {
			keys -= len(old.source.within(old.keys))
			replaced = append(replaced, old.keys)
		}
	}
	if keys > MaxTxnListKeys {
		return errTooManyListKeys()
	}
	for _, r := range replaced {
		l.seen.DeleteFunc(string(r.From), string(r.To), func(old seenRange) bool { return old.source == s.source })
	}
	l.seen.Add(string(s.keys.From), string(s.keys.To), s)
	l.seenKeys = keys
	return nil
}

func errTooManyListKeys() *Error {
	return listError(fmt.Sprintf("the lists of a transaction may cover at most %d keys: use a limit, or a narrower range", MaxTxnListKeys))
}

func listError(message string) *Error {
	return &Error{Kind: List, Outcome: Failed, Reason: ReasonInvalid, Message: message, LastEndpoint: -1}
}

// get returns the value of a key, or nil if it is absent, provided that a seen range shows that.
func (l *txLists) get(key []byte) (value []byte, known bool) {
	for _, s := range l.seen.Containing(key) {
		switch pairs := s.source.within(rangeOfKey(key)); {
		case len(pairs) == 0:
			return nil, true
		case s.source.hasValues:
			return append([]byte{}, pairs[0].Value...), true
		}
	}
	return nil, false
}

// conditions returns the items that require the seen ranges to be unchanged.
func (l *txLists) conditions() (items []Item) {
	for _, s := range l.seen.All() {
		items = append(items, Item{Kind: RequireRange, Key: s.keys.From, listed: &listedRange{to: s.keys.To, pairs: s.source.within(s.keys)}})
	}
	return items
}

// reads returns the number of List operations that the seen ranges come from.
func (l *txLists) reads() int {
	sources := map[*fetchedRange]bool{}
	for _, s := range l.seen.All() {
		sources[s.source] = true
	}
	return len(sources)
}

// List returns the keys of a range as the attempt sees them, that is, with its own puts and
// deletes. A key that the attempt has written has version 0. If known is false, the caller must
// first pass spec to TxnRun.List. List fails if spec is invalid, if the attempt's lists would cover
// more than MaxTxnListKeys keys, or if it would have to return the value of a key that the attempt
// has incremented. The error is then an *Error.
//
// The attempt commits only if no key in the range was inserted, changed or deleted meanwhile. If a
// limit cuts the list short, that applies only up to the first omitted key.
func (t *Tx) List(spec *ListSpec) (r Result, known bool, err error) {
	unlimited := validator{limits: kvop.Limits{MaxKey: math.MaxInt32}} // the Core knows the limit
	if message := unlimited.checkList(spec); message != "" {
		return r, false, listError(message)
	}
	if spec = spec.Clone(); spec.Range().Empty() {
		return r, true, nil
	}
	for _, f := range t.lists.sourcesFor(spec) {
		if r, known, err = t.listFrom(f, spec); known || err != nil {
			break
		}
	}
	return r, known, err
}

// listFrom returns a list if a fetched range at which it begins is long enough to determine it.
func (t *Tx) listFrom(f *fetchedRange, spec *ListSpec) (r Result, known bool, err error) {
	keys := spec.Range()
	stored := f.within(keys)
	var pairs []Pair
	if spec.CountOnly {
		r.Count = len(stored) + t.keysAdded(f, keys.Intersect(f.keys))
	} else {
		pairs = t.withOwnWrites(stored, keys.Intersect(f.keys), spec)
		r.Count = spec.Fitting(pairs)
	}
	r.More = r.Count < len(pairs)
	switch {
	case r.More: // the first omitted key is the proof of More
		keys = keys.Through(pairs[r.Count].Key, spec.Reverse)
	case len(stored) > MaxTxnListKeys:
		return Result{}, false, errTooManyListKeys()
	case !keys.Within(f.keys):
		return Result{}, false, nil
	}
	for i := 0; i < r.Count && !spec.CountOnly; i++ {
		p := &pairs[i]
		if k := t.byName[string(p.Key)]; k != nil && !k.known && !spec.KeysOnly {
			return Result{}, false, listError(fmt.Sprintf("the value of %q is not known after an increment: list the keys first", p.Key))
		}
		r.Pairs = append(r.Pairs, Pair{Key: bytes.Clone(p.Key), Value: bytes.Clone(p.Value), Version: p.Version})
	}
	if err := t.lists.protect(seenRange{keys, f, spec}); err != nil {
		return Result{}, false, err
	}
	return r, true, nil
}

// withOwnWrites returns the stored pairs of a range with the attempt's writes, in the order and the
// form of a list.
func (t *Tx) withOwnWrites(stored []Pair, keys kvop.Range, spec *ListSpec) []Pair {
	var own []Pair
	for _, k := range t.writtenIn(keys) {
		if !k.deleted() {
			own = append(own, Pair{Key: k.key, Value: k.value})
		}
	}
	pairs := slices.DeleteFunc(slices.Clone(stored), func(p Pair) bool {
		k := t.byName[string(p.Key)]
		return k != nil && len(k.writes) > 0
	})
	pairs = new(ListSpec).merge(pairs, own)
	if spec.Reverse {
		slices.Reverse(pairs)
	}
	for i := 0; i < len(pairs) && spec.KeysOnly; i++ {
		pairs[i].Value = nil
	}
	return pairs
}

// deleted reports whether the last buffered write of the key is a delete.
func (k *txKey) deleted() bool { return len(k.writes) > 0 && k.writes[len(k.writes)-1].Kind == Delete }

// fetchFor returns the List operation that reads what a list of the attempt needs. That is more
// than the list itself: the keys that the attempt has deleted, and the first omitted key.
func (t *Tx) fetchFor(spec *ListSpec) *ListSpec {
	fetch := spec.Clone()
	fetch.Limit, fetch.MaxBytes, fetch.Relaxed = MaxTxnListKeys+1, 0, false
	if spec.CountOnly { // the commit needs the keys and their versions
		fetch.CountOnly, fetch.KeysOnly = false, true
		return fetch
	}
	keys := spec.Range()
	if spec.Limit > 0 && spec.Limit < MaxTxnListKeys {
		fetch.Limit = spec.Limit + 1
		for _, k := range t.writtenIn(keys) {
			if k.deleted() {
				fetch.Limit++
			}
		}
	}
	if spec.MaxBytes > 0 && spec.MaxBytes < math.MaxInt/4 {
		// The sizes of the additional pairs are not known, so each read doubles the previous one.
		fetch.MaxBytes = 2 * spec.MaxBytes
		for _, f := range t.lists.sourcesFor(spec) {
			fetch.MaxBytes = max(fetch.MaxBytes, 2*pairBytes(f.within(keys)))
		}
	}
	return fetch
}

func pairBytes(pairs []Pair) (size int) {
	for i := range pairs {
		size += len(pairs[i].Key) + len(pairs[i].Value)
	}
	return size
}

// List fetches keys for a list that Tx.List does not know. After the TxnResume that follows, call
// Tx.List again. It may need another fetch, if spec has MaxBytes.
func (r *TxnRun) List(spec *ListSpec) TxnStep {
	r.expect("List", TxnExecute, TxnResume)
	return r.submit(TxnRead, Op{Kind: List, List: r.attempt.tx.fetchFor(spec)})
}
