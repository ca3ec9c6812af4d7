package redis

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
)

const (
	// maxWorking bounds the units of a connection that are executed concurrently.
	maxWorking = 64
	// maxBatched bounds the operations of one unit, below the 128 of a batch.
	maxBatched = 64
	// maxReading bounds the weight of a connection's commands whose values have not arrived. A
	// command weighs as much as the keys that it reads, up to maxWeight.
	maxReading, maxWeight = 64, 8
	// maxIdleKeys is the number of keys for which an idle schedule keeps its map.
	maxIdleKeys = 128
)

// schedule orders the execution of one connection's commands: commands on the same key take effect
// one after the other, and all others concurrently (REDIS-3). Commands on one key that arrive
// together are combined into one atomic batch, which has the same effect and takes as long as a
// single command.
type schedule struct {
	conn *conn
	// mu guards last and grown.
	mu sync.Mutex
	// last has the newest unit for each key, until that unit ends. grown is set if it has had more
	// than maxIdleKeys keys: maps do not shrink.
	last  map[string]*unit
	grown bool
	// reading is the weight of the calls that have not been executed.
	reading atomic.Int64
	// expected is the memory that a read is expected to need, estimated from the previous reads.
	expected atomic.Int64
	// failing is set if the cluster was unavailable for the most recent read.
	failing atomic.Bool
	// received is when commands last arrived.
	received time.Time
	// ready are the units that have not been started. Their commands have arrived, but more
	// commands may be added to them.
	ready []*unit
	// slots has an element for each unit that is being executed.
	slots chan struct{}
}

// unit is the execution of one command, or of several commands that are batched.
type unit struct {
	calls []*call
	plans []*plan
	// runExec is set instead of plans for a unit that executes EXEC.
	runExec func(context.Context, *meter, *reply)
	// script is set if runExec executes a script. Only the reading goroutine uses it.
	script *scriptCall
	// barrier orders the unit after all earlier commands of its connection and before all later
	// ones, whatever their keys.
	barrier bool
	// stepwise is set if Config.Timeout applies to each request of the unit instead of the whole.
	// Its context has no deadline, so it must add one for each Client.Txn.
	stepwise bool
	keys     [][]byte
	items    int
	// open is set while more commands may be added. Only the reading goroutine uses this field and
	// items.
	open     bool
	after    []*unit
	deadline time.Time
	done     chan struct{}
}

// admit waits until the connection has room for the execution of a call, and reserves its working
// memory. It returns false if the node has none left.
func (s *schedule) admit(k *call, d demand) bool {
	weight := int64(min(d.reads, maxWeight))
	for s.reading.Load()+weight > maxReading {
		s.conn.awaitProgress()
	}
	// The Go client copies the arguments.
	working := workOverhead + k.size + int64(d.reserve)
	// A pipelined read also waits for room for its expected values. Otherwise a pipeline would make
	// the cluster read large values only for them to be dropped.
	if expected := s.expected.Load(); weight > 0 && s.conn.holdPipelined(working+expected) {
		working += expected
	} else if !s.conn.reserve(working) {
		return false
	}
	k.working, k.weight, k.readOnly = working, weight, !d.writes
	s.reading.Add(weight)
	return true
}

// executed is called when a call has its reply, with the size of the values that it read. It
// updates the call's memory and the estimate for later reads. The estimate rises immediately and
// falls quickly, but does not fall because of an outage.
func (s *schedule) executed(k *call, values int) {
	if k.weight > 0 {
		expected := s.expected.Load()
		failed := k.reply.isUnavailable()
		if s.failing.Store(failed); !failed {
			expected /= 4
		}
		s.expected.Store(min(max(expected, int64(values), int64(len(k.reply.data))), maxPipelined))
	}
	s.conn.executed(k)
}

// plan schedules a command on keys.
func (s *schedule) plan(k *call, keys [][]byte, p *plan) {
	batchable := p.batchable && len(keys) == 1
	if batchable {
		s.mu.Lock()
		u := s.last[string(keys[0])]
		s.mu.Unlock()
		if u != nil && u.open && u.items+len(p.items) <= maxBatched {
			u.calls, u.plans, u.items = append(u.calls, k), append(u.plans, p), u.items+len(p.items)
			k.done = u.done
			return
		}
	}
	s.add(k, keys, &unit{plans: []*plan{p}, items: len(p.items), open: batchable})
}

func (s *schedule) add(k *call, keys [][]byte, u *unit) {
	if u.barrier {
		s.drain()
		defer s.drain()
		keys = nil
	}
	u.calls, u.deadline, u.done = []*call{k}, s.deadline(), make(chan struct{})
	u.keys, k.done = keys, u.done
	s.ready = append(s.ready, u)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range keys {
		if before := s.last[string(key)]; before != nil && before != u {
			u.after = append(u.after, before)
		}
		s.last[string(key)] = u
	}
	s.grown = s.grown || len(s.last) > maxIdleKeys
}

// deadline returns when a command that was just admitted times out. Its wait for admission only
// counts during an outage, so that a long pipeline then fails together instead of a few commands at
// a time.
func (s *schedule) deadline() time.Time {
	if s.failing.Load() {
		return s.received.Add(s.conn.server.cfg.Timeout)
	}
	return time.Now().Add(s.conn.server.cfg.Timeout)
}

// forget removes a unit that has ended from the order of its keys.
func (s *schedule) forget(u *unit) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range u.keys {
		if s.last[string(key)] == u {
			delete(s.last, string(key))
		}
	}
	if s.grown && len(s.last) == 0 {
		s.last, s.grown = map[string]*unit{}, false
	}
}

// start starts all units that are ready, and blocks while too many are running. A unit only depends
// on units that were started before it, so some unit can always finish.
func (s *schedule) start() {
	for i, u := range s.ready {
		s.ready[i], u.open = nil, false
		s.slots <- struct{}{}
		if len(u.after) == 0 && len(u.plans) == 1 && !u.stepwise && u.plans[0].isSingle() {
			s.send(u)
		} else {
			go s.run(u)
		}
	}
	s.ready = s.ready[:0]
}

// drain starts all units that are ready, and waits until all units have finished.
func (s *schedule) drain() {
	s.start()
	for range cap(s.slots) {
		s.slots <- struct{}{}
	}
	for range cap(s.slots) {
		<-s.slots
	}
}

// send executes a unit with a single operation, without a goroutine. That is the common case, and
// takes half the CPU time of run.
func (s *schedule) send(u *unit) {
	p, r := u.plans[0], &u.calls[0].reply
	s.conn.server.store.Go(p.single(), max(time.Until(u.deadline), 1), func(res client.Result, err error) {
		p.renderSingle(r, &res, err)
		s.executed(u.calls[0], len(res.Value))
		s.end(u)
	})
}

func (s *schedule) run(u *unit) {
	for _, before := range u.after {
		<-before.done
	}
	ctx, cancel := context.WithDeadline(context.Background(), u.deadline)
	defer cancel()
	if u.stepwise {
		ctx = s.conn.alive
	}
	if u.runExec != nil {
		k := u.calls[0]
		m := &meter{conn: s.conn, call: k}
		u.runExec(ctx, m, &k.reply)
		s.executed(k, int(m.values))
	} else if len(u.plans) == 1 || !s.runAsBatch(ctx, u) {
		for i, k := range u.calls {
			m := &meter{conn: s.conn, call: k}
			u.plans[i].run(ctx, s.conn.server.store, m, &k.reply)
			s.executed(k, int(m.values))
		}
	}
	s.end(u)
}

func (s *schedule) end(u *unit) {
	for _, k := range u.calls {
		s.reading.Add(-k.weight)
	}
	s.forget(u)
	// Later units still refer to this one while they wait.
	u.calls, u.plans, u.runExec, u.keys, u.after = nil, nil, nil, nil, nil
	close(u.done)
	<-s.slots
	s.conn.signalProgress()
}

// runAsBatch executes the commands of a unit as one batch. It returns false, and has changed
// nothing, if one of them cannot succeed. Each command must then be executed on its own.
func (s *schedule) runAsBatch(ctx context.Context, u *unit) bool {
	items := make([]client.Item, 0, u.items)
	for _, p := range u.plans {
		items = append(items, p.items...)
	}
	res, err := s.conn.server.store.Batch(ctx, items)
	if err == nil && res.ConditionFailed || isInvalid(err) {
		return false
	}
	for i, p := range u.plans {
		var a results
		if err != nil {
			u.calls[i].reply.outcome(err)
		} else {
			a.items, res.Items = res.Items[:len(p.items)], res.Items[len(p.items):]
			p.render(&u.calls[i].reply, &a)
		}
		s.executed(u.calls[i], valueBytes(a.items))
	}
	return true
}
