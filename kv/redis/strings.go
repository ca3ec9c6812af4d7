package redis

import (
	"bytes"
	"strings"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	maxValue = service.MaxValue

	errSyntax   = "ERR syntax error"
	errInteger  = "ERR value is not an integer or out of range"
	errOverflow = "ERR increment or decrement would overflow"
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
	if from < 0 && from > to {
		return nil
	}
	if from < 0 {
		from = max(from+size, 0)
	}
	if to < 0 {
		to = max(to+size, 0)
	}
	to = min(to, size-1)
	if from > to {
		return nil
	}
	return value[from : to+1]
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
