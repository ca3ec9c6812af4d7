package redis

import (
	"bytes"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/machine"
)

const (
	// maxValue is the store's limit.
	maxValue = 1 << 20
	// maxKeys bounds the keys of commands that need no common moment.
	maxKeys = 1024

	errSyntax   = "ERR syntax error"
	errInteger  = "ERR value is not an integer or out of range"
	errOverflow = "ERR increment or decrement would overflow"
	errKeys     = "ERR too many keys: at most 128 can be changed at once"
	errLength   = "ERR string exceeds maximum allowed size (1048576 bytes)"
)

// one is the plan of a command for a single item.
func one(it client.Item, tell func(*reply, *client.ItemResult)) (*plan, string) {
	return &plan{
		items: []client.Item{it}, joins: true,
		answer: func(r *reply, a *answer) { tell(r, &a.items[0]) },
	}, ""
}

func planGet(a [][]byte) (*plan, string) {
	return one(client.Item{Kind: client.KindGet, Key: a[1]}, (*reply).value)
}

func planStrlen(a [][]byte) (*plan, string) {
	return one(client.Item{Kind: client.KindGet, Key: a[1]}, func(r *reply, it *client.ItemResult) { r.number(int64(len(it.Value))) })
}

func planType(a [][]byte) (*plan, string) {
	return one(client.Item{Kind: client.KindGet, Key: a[1]}, func(r *reply, it *client.ItemResult) {
		if it.Found {
			r.text("string")
		} else {
			r.text("none")
		}
	})
}

func planGetRange(a [][]byte) (*plan, string) {
	from, ok := machine.Integer(a[2])
	to, ok2 := machine.Integer(a[3])
	if !ok || !ok2 {
		return nil, errInteger
	}
	return one(client.Item{Kind: client.KindGet, Key: a[1]}, func(r *reply, it *client.ItemResult) { r.bulk(between(it.Value, from, to)) })
}

// between is a part of a value, with both ends. Negative positions count from the end.
func between(value []byte, from, to int64) []byte {
	size := int64(len(value))
	if from < 0 {
		from = max(from+size, 0)
	}
	if to < 0 {
		to = max(to+size, 0)
	}
	if to = min(to, size-1); from > to {
		return nil
	}
	return value[from : to+1]
}

// planMany is MGET and EXISTS.
func planMany(a [][]byte, tell func(*reply, *answer)) (*plan, string) {
	if len(a)-1 > maxKeys {
		return nil, "ERR too many keys: at most 1024 can be read at once"
	}
	p := &plan{apart: len(a) > 2, answer: tell, joins: len(a) == 2}
	for _, key := range a[1:] {
		p.items = append(p.items, client.Item{Kind: client.KindGet, Key: key})
	}
	return p, ""
}

func planMGet(a [][]byte) (*plan, string) {
	p, wrong := planMany(a, func(r *reply, a *answer) {
		r.data = slices.Grow(r.data, valueBytes(a.items)+bulkOverhead*(len(a.items)+1))
		r.array(len(a.items))
		for i := range a.items {
			r.value(&a.items[i])
		}
	})
	if p != nil {
		p.returnsAll = true
	}
	return p, wrong
}

func planExists(a [][]byte) (*plan, string) { return planMany(a, countFound) }

func countFound(r *reply, a *answer) {
	n := 0
	for i := range a.items {
		if a.items[i].Found {
			n++
		}
	}
	r.number(int64(n))
}

func planDel(a [][]byte) (*plan, string) {
	p := &plan{answer: countFound, joins: len(a) == 2}
	seen := make(map[string]bool, len(a))
	for _, key := range a[1:] {
		if !seen[string(key)] {
			seen[string(key)] = true
			p.items = append(p.items, client.Item{Kind: client.KindErase, Key: key})
		}
	}
	if len(p.items) > maxAtomic {
		return nil, errKeys
	}
	return p, ""
}

// put is a plan that writes a value and replies OK.
func put(it client.Item) (*plan, string) {
	return one(it, func(r *reply, _ *client.ItemResult) { r.ok() })
}

// swap is a plan that returns the value and then changes the key.
func swap(it client.Item) (*plan, string) {
	return &plan{
		items: []client.Item{{Kind: client.KindGet, Key: it.Key}, it}, joins: true, returnsValue: true,
		answer: func(r *reply, a *answer) { r.value(&a.items[0]) },
	}, ""
}

func planGetDel(a [][]byte) (*plan, string) {
	return swap(client.Item{Kind: client.KindErase, Key: a[1]})
}

func planGetSet(a [][]byte) (*plan, string) {
	return swap(client.Item{Kind: client.KindPut, Key: a[1], Value: a[2]})
}

// planSetFor is SETEX and PSETEX.
func planSetFor(a [][]byte) (*plan, string) {
	option := "EX"
	if strings.EqualFold(string(a[0]), "PSETEX") {
		option = "PX"
	}
	ttl, wrong := lifetime(a[2], option, string(a[0]))
	if wrong != "" {
		return nil, wrong
	}
	return put(client.Item{Kind: client.KindPut, Key: a[1], Value: a[3], TTL: ttl})
}

func planSetNX(a [][]byte) (*plan, string) { return unlessThere(a[1:]) }

func planMSetNX(a [][]byte) (*plan, string) {
	if len(a)%2 == 0 {
		return nil, wrongArity("msetnx")
	}
	return unlessThere(a[1:])
}

// unlessThere writes pairs if none of the keys exists.
func unlessThere(pairs [][]byte) (*plan, string) {
	p, wrong := putAll(pairs)
	if wrong != "" {
		return nil, wrong
	}
	for i := range p.items {
		p.items[i].Kind = client.KindPutIfAbsent
	}
	p.joins, p.answer = false, func(r *reply, a *answer) { r.truth(!a.refused) }
	return p, ""
}

func planMSet(a [][]byte) (*plan, string) {
	if len(a)%2 == 0 {
		return nil, wrongArity("mset")
	}
	return putAll(a[1:])
}

func putAll(pairs [][]byte) (*plan, string) {
	if len(pairs)/2 > maxAtomic {
		return nil, errKeys
	}
	p := &plan{joins: true, answer: func(r *reply, _ *answer) { r.ok() }}
	for i := 0; i < len(pairs); i += 2 {
		p.items = append(p.items, client.Item{Kind: client.KindPut, Key: pairs[i], Value: pairs[i+1]})
	}
	return p, ""
}

func planAppend(a [][]byte) (*plan, string) {
	return edit(a[1], func(old []byte) ([]byte, string) {
		if len(old)+len(a[2]) > maxValue {
			return nil, errLength
		}
		return append(append([]byte{}, old...), a[2]...), ""
	})
}

func planSetRange(a [][]byte) (*plan, string) {
	offset, ok := machine.Integer(a[2])
	switch {
	case !ok:
		return nil, errInteger
	case offset < 0:
		return nil, "ERR offset is out of range"
	}
	p, wrong := edit(a[1], func(old []byte) ([]byte, string) {
		end := offset + int64(len(a[3]))
		switch {
		case len(a[3]) == 0:
			return old, ""
		case offset > maxValue || end > maxValue:
			return nil, errLength
		}
		changed := make([]byte, max(int(end), len(old)))
		copy(changed, old)
		copy(changed[offset:], a[3])
		return changed, ""
	})
	if offset <= maxValue {
		p.creates = int(offset)
	}
	return p, wrong
}

// edit is a plan that changes a value and replies with its new length. The function gets nil for a
// missing key, and returns what it got to change nothing.
func edit(key []byte, f func(old []byte) (changed []byte, wrong string)) (*plan, string) {
	return &plan{reads: [][]byte{key}, change: func(tx *client.Tx, r *reply) error {
		old, err := tx.Get(key)
		if err != nil {
			return err
		}
		changed, wrong := f(old)
		if wrong != "" {
			r.fail(wrong)
			return nil
		}
		if changed != nil && (old == nil || !bytes.Equal(old, changed)) {
			tx.PutKeepTTL(key, changed)
		}
		r.number(int64(len(changed)))
		return nil
	}}, ""
}

// counter is the plan of INCR and its relatives.
func counter(key []byte, delta int64) (*plan, string) {
	return &plan{
		items: []client.Item{{Kind: client.KindIncrement, Key: key, Delta: delta, KeepTTL: true}}, joins: true,
		answer: func(r *reply, a *answer) {
			n, ok := machine.Integer(a.items[0].Value)
			switch {
			case !ok:
				r.fail(errInteger)
			case a.refused:
				r.fail(errOverflow)
			default:
				r.number(n)
			}
		},
	}, ""
}

func planIncr(a [][]byte) (*plan, string) { return counter(a[1], 1) }
func planDecr(a [][]byte) (*plan, string) { return counter(a[1], -1) }

func planIncrBy(a [][]byte) (*plan, string) {
	delta, ok := machine.Integer(a[2])
	if !ok {
		return nil, errInteger
	}
	return counter(a[1], delta)
}

func planDecrBy(a [][]byte) (*plan, string) {
	delta, ok := machine.Integer(a[2])
	if !ok {
		return nil, errInteger
	}
	if -delta == delta && delta != 0 {
		return nil, "ERR decrement would overflow"
	}
	return counter(a[1], -delta)
}
