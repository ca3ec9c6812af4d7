package ranges

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/sim/model"
)

// Oracle is the name of the violations that need no history: a malformed list, or a transaction
// that does not see its own writes.
const Oracle = "lists"

// Memory is what the attempts of a run share. It is not safe for concurrent use, and neither are
// its attempts.
type Memory struct {
	keys []string
	// values has the value of each version that a client has seen, for lists without values.
	values map[version]string
}

type version struct {
	key     string
	version uint64
}

// NewMemory returns the memory for a run of some calls.
func NewMemory(calls []Call) *Memory { return &Memory{keys: Keys(calls), values: map[version]string{}} }

// Attempt collects what one execution of a call reads and writes.
type Attempt struct {
	memory *Memory
	call   *Call
	number int
	// own has the values that the attempt has written so far. A deleted key has nil.
	own map[string][]byte
	// reads are the states of the store that the attempt has seen.
	reads []history.TxnOp
}

// Attempt begins an execution of a call. Each number writes other values.
func (m *Memory) Attempt(c *Call, number int) *Attempt {
	return &Attempt{memory: m, call: c, number: number, own: map[string][]byte{}}
}

// Item returns the write of the step at a position, and makes the attempt's later reads expect it.
func (a *Attempt) Item(position int) core.Item {
	s := &a.call.Steps[position]
	it := core.Item{Kind: core.Delete, Key: []byte(s.Key)}
	if s.Op == Put {
		it.Kind, it.Value = core.Put, []byte(a.value(position))
	}
	a.own[s.Key] = it.Value
	return it
}

func (a *Attempt) value(position int) string {
	return fmt.Sprintf("%s.%d.%d", a.call.Value, position, a.number)
}

// Writes returns the last write of each key, without results. It is what the attempt may have done
// if its outcome is unknown.
func (a *Attempt) Writes() (ops []history.TxnOp) {
	for i, s := range a.call.Steps {
		switch {
		case slices.ContainsFunc(a.call.Steps[i+1:], func(later Step) bool { return later.Writes() && later.Key == s.Key }):
		case s.Op == DeleteRange:
			keys := model.List{Spec: s.Spec()}
			for _, key := range a.memory.keys {
				if keys.Selects(key) {
					ops = append(ops, history.TxnOp{Kind: history.Erase, Key: key})
				}
			}
		case s.Op == Put:
			ops = append(ops, history.TxnOp{Kind: history.Put, Key: s.Key, Value: a.value(i)})
		case s.Op == Delete:
			ops = append(ops, history.TxnOp{Kind: history.Erase, Key: s.Key})
		}
	}
	return ops
}

// Got adds the result of a get, whose value is nil if the key is absent. It describes what is wrong
// with the result, or returns "".
func (a *Attempt) Got(key string, value []byte) (wrong string) {
	own, written := a.own[key]
	switch {
	case !written:
		a.read(history.TxnOp{Kind: history.Get, Key: key, Found: value != nil, Value: string(value)})
	case (own == nil) != (value == nil) || string(own) != string(value):
		return fmt.Sprintf("a transaction read %q from key %q after it had written %q", value, key, own)
	}
	return ""
}

// Listed adds the result of a list, and returns the list for the model. wrong describes what is
// wrong with the result, or is "".
func (a *Attempt) Listed(s *Step, r *core.Result) (l model.List, wrong string) {
	l = model.List{Spec: s.Spec(), Result: *r, Own: maps.Clone(a.own)}
	if wrong := l.Malformed(); wrong != "" {
		return l, l.String() + " " + wrong
	}
	for _, p := range r.Pairs {
		if !slices.Contains(a.memory.keys, string(p.Key)) {
			return l, fmt.Sprintf("%v has the key %q, which no client writes", &l, p.Key)
		}
	}
	for _, key := range a.memory.keys {
		_, written := a.own[key]
		switch p, shown := l.Shows(key); {
		case written || !shown:
		case p == nil:
			a.read(history.TxnOp{Kind: history.Get, Key: key})
		default:
			if !s.KeysOnly {
				a.memory.values[version{key, p.Version}] = string(p.Value)
			}
			if value, known := a.memory.values[version{key, p.Version}]; known {
				a.read(history.TxnOp{Kind: history.Get, Key: key, Found: true, Value: value, Version: p.Version})
			}
		}
	}
	return l, ""
}

func (a *Attempt) read(op history.TxnOp) {
	same := func(old history.TxnOp) bool {
		return old.Key == op.Key && old.Found == op.Found && old.Value == op.Value && old.Version == op.Version
	}
	if !slices.ContainsFunc(a.reads, same) {
		a.reads = append(a.reads, op)
	}
}

// Succeeded returns the operations of an attempt that has succeeded. items and results are those of
// the batch with its writes, or nil if the client does not report them.
func (a *Attempt) Succeeded(items []core.Item, results []core.ItemResult) []history.TxnOp {
	writes := a.Writes()
	for i := range writes {
		op := &writes[i]
		op.FoundUnknown = op.Kind == history.Erase
		for j := range results { // the write of a key comes after its condition
			if r := &results[j]; items[j].Kind != core.RequireRange && string(items[j].Key) == op.Key {
				op.Found, op.FoundUnknown, op.Version = op.Kind == history.Erase && r.Found, false, r.Version
			}
		}
		if op.Kind == history.Erase && !op.Found {
			op.Version = 0
		} else if op.Kind == history.Put && op.Version != 0 {
			a.memory.values[version{op.Key, op.Version}] = op.Value
		}
	}
	return slices.Concat(a.reads, writes)
}
