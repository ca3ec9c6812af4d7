package clients

import (
	"cmp"
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/bulk"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/watches"
)

// bulkDriver writes and reads large values. The ledger compares each value that is read with a hash
// of all its bytes.
type bulkDriver struct {
	// watchDriver has one watch of the large values if any call asks for watches.
	*watchDriver
	calls []bulk.Call
	keys  []string
}

func newBulk(r *Run) driver {
	d := &bulkDriver{watchDriver: &watchDriver{Run: r}, calls: bulk.Workload.Of(r.plan)}
	for i := range d.calls {
		d.keys = append(d.keys, d.calls[i].Keys...)
	}
	slices.Sort(d.keys)
	d.keys = slices.Compact(d.keys)
	if i := slices.IndexFunc(d.calls, func(c bulk.Call) bool { return c.Op == bulk.Watches }); i >= 0 {
		d.add("the watch of the large values", watches.Watch{At: d.calls[i].At, Keys: d.keys, RestartEvery: 2}, "")
	}
	return d
}

func (d *bulkDriver) start() {
	d.watchDriver.start()
	d.schedule(len(d.calls), func(i int) time.Duration { return d.calls[i].At }, func(i int) {
		d.execute(d.stream("bulk", i), d.actor(d.calls[i].Client), &d.calls[i])
	})
}

func (d *bulkDriver) execute(s *rand.Rand, a *actor, c *bulk.Call) {
	ctx, cancel := a.context(s)
	defer cancel()
	key := []byte(c.Keys[0])
	do := func(op client.Op) reply { return a.doOn(ctx, s, a.pick(s), op) }
	switch c.Op {
	case bulk.Put:
		do(client.Op{Kind: client.KindPut, Key: key, Value: randomBytes(s, c.Size)})
	case bulk.MultiGet:
		do(client.Op{Kind: client.KindMultiGet, Items: getsOf(c.Keys)})
	case bulk.Batch:
		do(client.Op{Kind: client.KindBatch, Items: append(getsOf(c.Keys[1:]), client.Item{Kind: client.KindPut, Key: key, Value: randomBytes(s, c.Size)})})
	case bulk.Scan:
		a.scan(ctx, s, client.Op{Kind: client.KindScan, Prefix: key[:strings.Index(c.Keys[0], "/")+1]})
	case bulk.Session:
		d.session(ctx, s, a, c)
	case bulk.Leases:
		for range c.Count {
			do(client.Op{Kind: client.KindBeginLease, Key: key, Lease: s.Uint64() | kvop.LeaseBit, TTL: c.For})
		}
	case bulk.Watches:
		d.idleWatches(a, c)
	case bulk.Oversize:
		size := cmp.Or(a.config.MaxValue, 1<<20) + 1
		if got := do(client.Op{Kind: client.KindPut, Key: key, Value: make([]byte, size)}); got.outcome == history.OK {
			d.violate(bulk.Workload.Name(), "oversized-value", "client %d has written a value of %d bytes, which exceeds the limit", a.number, size)
		}
	}
	d.count("bulk calls", 1)
}

func randomBytes(s *rand.Rand, size int) []byte {
	value := make([]byte, 0, size+8)
	for len(value) < size {
		value = binary.BigEndian.AppendUint64(value, s.Uint64())
	}
	return value[:size]
}

func getsOf(keys []string) (items []client.Item) {
	for _, key := range keys {
		items = append(items, client.Item{Kind: client.KindGet, Key: []byte(key)})
	}
	return items
}

// session reads in a session that acknowledges no result, so the nodes have to save them all.
func (d *bulkDriver) session(ctx context.Context, s *rand.Rand, a *actor, c *bulk.Call) {
	if d.cfg.DialGRPC == nil {
		return
	}
	x, err := grpcFront{a, 1 + s.IntN(d.plan.Nodes)}.openSession(ctx, []byte(c.Keys[0]))
	if err != nil {
		return
	}
	op := client.Op{Kind: client.KindBatch, Items: getsOf(c.Keys)}
	for i := range c.Count {
		seq := 1 + i
		switch c.Order {
		case bulk.Descending:
			seq = c.Count - i
		case bulk.BeyondWindow:
			seq += d.plan.Settings.SessionWindow
		}
		a.observe(x, &op, func() reply { return x.execute(ctx, s, &op, uint64(seq)) })
	}
	if c.Then != "" {
		x.close(ctx)
	}
}

// idleWatches takes up room on the nodes with watches whose events nobody needs.
func (d *bulkDriver) idleWatches(a *actor, c *bulk.Call) {
	ctx, cancel := context.WithTimeout(d.ctx, d.scaled(c.For))
	defer cancel()
	_ = inParallel(make([]struct{}, c.Count), func(struct{}) error { // each ends with the error of ctx
		for _, err := range a.client().Watch(ctx, client.WatchSpec{Keys: [][]byte{[]byte(c.Keys[0])}, Wait: c.For}) {
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// finish reads each value.
func (d *bulkDriver) finish(ctx context.Context) error {
	return inParallel(d.keys, func(key string) error {
		_, err := d.actor(1).insistOn(ctx, client.Op{Kind: client.KindGet, Key: []byte(key)})
		return err
	})
}
