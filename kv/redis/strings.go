package redis

import (
	"bytes"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/machine"
)

const (
	// maxValue is the store's limit on the size of a value.
	maxValue = 1 << 20
	// maxKeys bounds the keys of commands that need not be atomic.
	maxKeys = 1024

	errSyntax   = "ERR syntax error"
	errInteger  = "ERR value is not an integer or out of range"
	errOverflow = "ERR increment or decrement would overflow"
	errKeys     = "ERR too many keys: at most 128 can be changed at once"
	errLength   = "ERR string exceeds maximum allowed size (1048576 bytes)"
)

// one returns the plan of a command with a single item.
func one(it client.Item, render func(*reply, *client.ItemResult)) (*plan, string) {
	return &plan{
		items: []client.Item{it}, batchable: true,
		render: func(r *reply, a *results) { render(r, &a.items[0]) },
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
	return one(client.Item{Kind: client.KindGet, Key: a[1]}, func(r *reply, it *client.ItemResult) { r.bulk(substring(it.Value, from, to)) })
}

// substring returns the bytes of a value from one position to another, both inclusive. Negative
// positions count from the end.
func substring(value []byte, from, to int64) []byte {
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

// planMany plans MGET and EXISTS.
func planMany(a [][]byte, render func(*reply, *results)) (*plan, string) {
	if len(a)-1 > maxKeys {
		return nil, "ERR too many keys: at most 1024 can be read at once"
	}
	p := &plan{nonAtomic: len(a) > 2, render: render, batchable: len(a) == 2}
	for _, key := range a[1:] {
		p.items = append(p.items, client.Item{Kind: client.KindGet, Key: key})
	}
	return p, ""
}

func planMGet(a [][]byte) (*plan, string) {
	p, errText := planMany(a, func(r *reply, a *results) {
		r.data = slices.Grow(r.data, valueBytes(a.items)+bulkOverhead*(len(a.items)+1))
		r.array(len(a.items))
		for i := range a.items {
			r.value(&a.items[i])
		}
	})
	if p != nil {
		p.returnsAll = true
	}
	return p, errText
}

func planExists(a [][]byte) (*plan, string) { return planMany(a, countFound) }

func countFound(r *reply, a *results) {
	n := 0
	for i := range a.items {
		if a.items[i].Found {
			n++
		}
	}
	r.number(int64(n))
}

func planDel(a [][]byte) (*plan, string) {
	p := &plan{render: countFound, batchable: len(a) == 2}
	seen := make(map[string]bool, len(a))
	for _, key := range a[1:] {
		if !seen[string(key)] {
			seen[string(key)] = true
			p.items = append(p.items, client.Item{Kind: client.KindDelete, Key: key})
		}
	}
	if len(p.items) > maxAtomic {
		return nil, errKeys
	}
	return p, ""
}

// put returns a plan that writes a value and replies OK.
func put(it client.Item) (*plan, string) {
	return one(it, func(r *reply, _ *client.ItemResult) { r.ok() })
}

// swap returns a plan that reads the value for the reply and then changes the key.
func swap(it client.Item) (*plan, string) {
	return &plan{
		items: []client.Item{{Kind: client.KindGet, Key: it.Key}, it}, batchable: true, returnsValue: true,
		render: func(r *reply, a *results) { r.value(&a.items[0]) },
	}, ""
}

func planGetDel(a [][]byte) (*plan, string) {
	return swap(client.Item{Kind: client.KindDelete, Key: a[1]})
}

func planGetSet(a [][]byte) (*plan, string) {
	return swap(client.Item{Kind: client.KindPut, Key: a[1], Value: a[2]})
}

// planSetEx plans SETEX and PSETEX.
func planSetEx(a [][]byte) (*plan, string) {
	option := "EX"
	if strings.EqualFold(string(a[0]), "PSETEX") {
		option = "PX"
	}
	ttl, errText := parseTTL(a[2], option, string(a[0]))
	if errText != "" {
		return nil, errText
	}
	return put(client.Item{Kind: client.KindPut, Key: a[1], Value: a[3], TTL: ttl})
}

func planSetNX(a [][]byte) (*plan, string) { return putAllIfAbsent(a[1:]) }

func planMSetNX(a [][]byte) (*plan, string) {
	if len(a)%2 == 0 {
		return nil, wrongArity("msetnx")
	}
	return putAllIfAbsent(a[1:])
}

// putAllIfAbsent returns a plan that writes pairs if none of the keys exists.
func putAllIfAbsent(pairs [][]byte) (*plan, string) {
	p, errText := putAll(pairs)
	if errText != "" {
		return nil, errText
	}
	for i := range p.items {
		p.items[i].Kind = client.KindPutIfAbsent
	}
	p.batchable, p.render = false, func(r *reply, a *results) { r.boolean(!a.conditionFailed) }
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
	p := &plan{batchable: true, render: func(r *reply, _ *results) { r.ok() }}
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
	p, errText := edit(a[1], func(old []byte) ([]byte, string) {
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
	return p, errText
}

// edit returns a plan that changes a value and replies with its new length. f receives nil for a
// missing key, and returns its argument to leave the key unchanged.
func edit(key []byte, f func(old []byte) (changed []byte, errText string)) (*plan, string) {
	return &plan{reads: [][]byte{key}, change: func(tx *client.Tx, r *reply) error {
		old, err := tx.Get(key)
		if err != nil {
			return err
		}
		changed, errText := f(old)
		if errText != "" {
			r.fail(errText)
			return nil
		}
		if changed != nil && (old == nil || !bytes.Equal(old, changed)) {
			tx.PutKeepTTL(key, changed)
		}
		r.number(int64(len(changed)))
		return nil
	}}, ""
}

// counter returns the plan of INCR, DECR, INCRBY and DECRBY.
func counter(key []byte, delta int64) (*plan, string) {
	return &plan{
		items: []client.Item{{Kind: client.KindIncrement, Key: key, Delta: delta, KeepTTL: true}}, batchable: true,
		render: func(r *reply, a *results) {
			n, ok := machine.Integer(a.items[0].Value)
			switch {
			case !ok:
				r.fail(errInteger)
			case a.conditionFailed:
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
