package redis

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/service"
)

// maxKeys bounds the keys of one command. Beyond maxAtomic the command is executed in steps.
const maxKeys = 1 << 17

var errKeys = fmt.Sprintf("ERR too many keys: a command may have at most %d", maxKeys)

// distinctItems returns one item for each distinct key, and for each key the index of its item.
func distinctItems(keys [][]byte, template client.Item) (items []client.Item, index []int) {
	seen := make(map[string]int, len(keys))
	items, index = make([]client.Item, 0, len(keys)), make([]int, len(keys))
	for i, key := range keys {
		at, known := seen[string(key)]
		if !known {
			at, template.Key = len(items), key
			seen[string(key)], items = at, append(items, template)
		}
		index[i] = at
	}
	return items, index
}

func numFound(results []client.ItemResult) (n int) {
	for i := range results {
		if results[i].Found {
			n++
		}
	}
	return n
}

func planMGet(a [][]byte) (*plan, string) {
	return planGets(a[1:], true, func(r *reply, a *results) {
		r.data = slices.Grow(r.data, valueBytes(a.items)+bulkOverhead*(len(a.items)+1))
		r.array(len(a.items))
		for i := range a.items {
			r.value(&a.items[i])
		}
	})
}

// planExists plans EXISTS and TOUCH.
func planExists(a [][]byte) (*plan, string) { return planGets(a[1:], false, countFound) }

func countFound(r *reply, a *results) { r.number(int64(numFound(a.items))) }

// planGets plans a command that only reads keys. returnsAll is set if the reply has their values.
func planGets(keys [][]byte, returnsAll bool, render func(*reply, *results)) (*plan, string) {
	if len(keys) > maxKeys {
		return nil, errKeys
	}
	p := &plan{items: make([]client.Item, len(keys)), render: render, returnsAll: returnsAll}
	for i, key := range keys {
		p.items[i] = client.Item{Kind: client.KindGet, Key: key}
	}
	if len(keys) == 1 {
		p.batchable = true
		return p, ""
	}
	p.manyGets = true
	p.direct = func(ctx context.Context, m *meter, r *reply) error {
		items, index := distinctItems(keys, client.Item{Kind: client.KindGet})
		read, err := (&getter{meter: m, keepValues: returnsAll}).read(ctx, items)
		if err != nil {
			return err
		}
		a := results{items: make([]client.ItemResult, len(keys))}
		for i, at := range index {
			a.items[i] = read[at]
		}
		size := valueBytes(a.items) // a key may be named many times
		if size > maxRead {
			return errReplyTooLarge
		}
		if err := m.raise(&m.values, valueBytes(read)+size); err != nil {
			return err
		}
		render(r, &a)
		return nil
	}
	return p, ""
}

// getter reads the keys of MGET and EXISTS outside a transaction.
type getter struct {
	meter      *meter
	keepValues bool
	// kept is the size of the values that earlier steps have kept.
	kept int
}

// read reads distinct keys, atomically if they fit into a batch and their values into a reply.
func (g *getter) read(ctx context.Context, items []client.Item) ([]client.ItemResult, error) {
	if len(items) <= maxAtomic {
		res, err := g.meter.conn.server.store.Batch(g.limit(ctx), items)
		switch err = g.meter.explain(err); {
		case err == nil:
			return g.keep(res.Items), nil
		case !isInvalid(err) && !g.canReadFewer(err): // the store calls too large a result invalid
			return nil, err
		}
	}
	s, all := newSteps(g.meter), make([]client.ItemResult, 0, len(items))
	for length := stepKeys; len(all) < len(items); {
		keys := make([][]byte, min(length, len(items)-len(all)))
		for i := range keys {
			keys[i] = items[len(all)+i].Key
		}
		err := s.do(s.server.cfg.Timeout, func(ctx context.Context) error {
			results, err := s.server.store.MultiGet(g.limit(ctx), keys)
			if err == nil {
				all = append(all, g.keep(results)...)
			}
			return err
		})
		if g.canReadFewer(err) && length > maxRead/maxValue {
			length = maxRead / maxValue
		} else if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// canReadFewer reports whether a read has only failed because of values that the reply omits.
func (g *getter) canReadFewer(err error) bool {
	return !g.keepValues && errors.Is(err, errReplyTooLarge)
}

// limit returns a context in which a read fails as soon as the values exceed maxRead. They are
// charged twice, because the reply copies them.
func (g *getter) limit(ctx context.Context) context.Context {
	g.meter.err = nil
	return g.meter.limitReads(ctx, 2, func(bytes int) (int, error) {
		if g.kept+bytes > maxRead {
			return 0, errReplyTooLarge
		}
		return g.kept + bytes, nil
	})
}

// keep accounts for the values of a read, or drops them.
func (g *getter) keep(results []client.ItemResult) []client.ItemResult {
	for i := 0; i < len(results) && !g.keepValues; i++ {
		results[i].Value = nil
	}
	g.kept += valueBytes(results)
	return results
}

// planDel plans DEL and UNLINK.
func planDel(a [][]byte) (*plan, string) {
	if len(a)-1 > maxKeys {
		return nil, errKeys
	}
	items, _ := distinctItems(a[1:], client.Item{Kind: client.KindDelete})
	p := &plan{items: items, render: countFound, batchable: true}
	return inStepsIfLarge(p, func(r *reply, found int) { r.number(int64(found)) })
}

func planMSet(a [][]byte) (*plan, string) {
	items, errText := putItems(a, client.Item{Kind: client.KindPut})
	if errText != "" {
		return nil, errText
	}
	p := &plan{items: items, render: func(r *reply, _ *results) { r.ok() }, batchable: true}
	return inStepsIfLarge(p, func(r *reply, _ int) { r.ok() })
}

// planMSetNX plans SETNX and MSETNX, which write their pairs if none of the keys exists.
func planMSetNX(a [][]byte) (*plan, string) {
	items, errText := putItems(a, client.Item{Kind: client.KindPutIfAbsent})
	switch {
	case errText != "":
		return nil, errText
	case len(items) > maxAtomic:
		return nil, fmt.Sprintf("ERR too many keys: MSETNX is atomic, so it may have at most %d", maxAtomic)
	}
	return &plan{items: items, render: func(r *reply, a *results) { r.boolean(!a.conditionFailed) }}, ""
}

// putItems returns one item for each distinct key of a command with pairs, with its last value.
func putItems(a [][]byte, template client.Item) (items []client.Item, errText string) {
	switch {
	case len(a)%2 == 0:
		return nil, wrongArity(string(a[0]))
	case len(a)/2 > maxKeys:
		return nil, errKeys
	}
	keys := make([][]byte, len(a)/2)
	for i := range keys {
		keys[i] = a[2*i+1]
	}
	items, index := distinctItems(keys, template)
	for i, at := range index {
		items[at].Value = a[2*i+2]
	}
	return items, ""
}

// inStepsIfLarge makes a plan of puts or deletes run in steps if it does not fit into one batch,
// which depends on the feature level and on its size in bytes. The items of a plan that may not fit
// are validated first, so that an invalid command has no effect.
func inStepsIfLarge(p *plan, render func(r *reply, found int)) (*plan, string) {
	if len(p.items) <= kvop.PortableOps {
		return p, ""
	}
	for i := range p.items {
		if err := service.CheckSizes(&p.items[i]); err != nil {
			return nil, "ERR " + err.Error()
		}
	}
	p.batchable = false
	p.direct = func(ctx context.Context, m *meter, r *reply) error {
		found, err := writeMany(ctx, m, p.items)
		if err == nil {
			render(r, found)
		}
		return err
	}
	return p, ""
}

// writeMany applies puts or deletes of distinct keys, atomically if the store accepts them as one
// batch, and returns how many of the keys existed.
func writeMany(ctx context.Context, m *meter, items []client.Item) (found int, err error) {
	if len(items) <= maxAtomic {
		if res, err := m.conn.server.store.Batch(ctx, items); !isInvalid(err) {
			return numFound(res.Items), err
		}
	}
	return newSteps(m).write(items)
}
