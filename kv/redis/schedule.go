package redis

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// maxWorking bounds the units of a connection that are executed concurrently.
	maxWorking = 64
	// maxBatched bounds the operations of one unit, below the limit of a batch at any feature level.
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
	outages  outages
	// received is when the command that is being handled arrived.
	received time.Time
	// ready are the units that have not been started. Their commands have arrived, but more
	// commands may be added to them.
	ready []*unit
	// running counts the units that have been started and have not ended.
	running atomic.Int64
}

// unit is the execution of one command, or of several commands that are batched.
type unit struct {
	calls []*call
	plans []*plan
	// runExec is set instead of plans for a unit that executes EXEC.
	runExec func(context.Context, *meter, *reply)
	// script is set if runExec executes a script.
	script *scriptCall
	// barrier orders the unit after all earlier commands of its connection and before all later
	// ones, whatever their keys.
	barrier bool
	keys    [][]byte
	items   int
	// open is set while more commands may be added. Only the reading goroutine uses this field and
	// items.
	open     bool
	after    []*unit
	received time.Time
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
		if !k.reply.isUnavailable() {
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
		if u != nil && u.open && u.items+len(p.items) <= s.conn.server.cfg.atOnce(maxBatched) {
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
	u.calls, u.received, u.done = []*call{k}, s.received, make(chan struct{})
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

// turn is one execution of commands, whose predecessors have ended.
type turn struct {
	keys                      [][]byte
	received, began, deadline time.Time
	// sent is about the size of the commands.
	sent int64
}

// beginTurn starts the timeout of commands on keys. It returns an error reply if they must not be
// executed. Any goroutine may call it.
func (s *schedule) beginTurn(keys [][]byte, sent int64, received time.Time) (t turn, errText string) {
	t = turn{keys: keys, sent: sent, received: received, began: time.Now()}
	t.deadline = s.outages.deadline(keys, received, t.began)
	switch {
	case s.conn.server.cfg.Service.Stopping():
		errText = errorText(service.ErrStopping)
	case !t.deadline.After(t.began):
		errText = unavailable + "earlier commands of the pipeline have timed out"
	}
	return t, errText
}

// endTurn learns from a reply whether the cluster is available. A quick failure says nothing about
// that, and does not hold up the pipeline either.
func (s *schedule) endTurn(t *turn, r *reply) {
	s.log(t, r)
	if !r.isUnavailable() && !bytes.HasPrefix(r.data, []byte("-UNKNOWN ")) {
		s.outages.succeeded(t.keys, t.received)
		return
	}
	if r.tooBusy {
		s.conn.server.cfg.Service.NoteOverloaded()
	}
	if now := time.Now(); now.Sub(t.began) > s.outages.timeout/2 {
		s.outages.timedOut(t.keys, t.received, now)
	}
}

// log passes a turn to the request log. A reply may quote a value, so only its kind is logged.
func (s *schedule) log(t *turn, r *reply) {
	s.conn.server.cfg.Service.RequestLog().Finished(time.Since(t.began), int(t.sent)+len(r.data), func() service.LoggedRequest {
		logged := service.LoggedRequest{Method: "Redis", Outcome: "OK"}
		logged.Address = s.conn.raw.RemoteAddr().String()
		if bytes.HasPrefix(r.data, []byte("-")) {
			logged.Outcome = "error"
		}
		if len(t.keys) > 0 {
			logged.Key = t.keys[0]
		}
		return logged
	})
}

// inTurn calls f with the deadline of a turn, unless it writes an error to r instead. f must write
// its reply to r.
func (s *schedule) inTurn(keys [][]byte, sent int64, received time.Time, r *reply, f func(context.Context)) {
	t, errText := s.beginTurn(keys, sent, received)
	if errText != "" {
		r.data = nil // an attempt that did not commit may have left a reply
		r.fail(errText)
		return
	}
	ctx, cancel := context.WithDeadline(context.Background(), t.deadline)
	defer cancel()
	f(ctx)
	s.endTurn(&t, r)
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
		for s.running.Load() >= int64(s.conn.server.cfg.atOnce(maxWorking)) {
			s.conn.await()
		}
		s.running.Add(1)
		if len(u.after) == 0 && len(u.plans) == 1 && u.plans[0].isSingle() {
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
	for s.running.Load() > 0 {
		s.conn.await()
	}
}

// send executes a unit with a single operation, without a goroutine. That is the common case, and
// takes half the CPU time of run.
func (s *schedule) send(u *unit) {
	p, r := u.plans[0], &u.calls[0].reply
	t, errText := s.beginTurn(u.keys, u.calls[0].size, u.received)
	if errText != "" {
		r.fail(errText)
		s.executed(u.calls[0], 0)
		s.end(u)
		return
	}
	s.conn.server.store.Go(p.single(), t.deadline.Sub(t.began), func(res client.Result, err error) {
		p.renderSingle(r, &res, err)
		s.endTurn(&t, r)
		s.executed(u.calls[0], len(res.Value))
		s.end(u)
	})
}

func (s *schedule) run(u *unit) {
	for _, before := range u.after {
		<-before.done
	}
	switch {
	case u.script != nil && u.script.answered: // it has run together with its predecessor
		s.executed(u.calls[0], 0)
	case len(u.plans) <= 1 || !s.runAsBatch(u):
		s.runEach(u)
	}
	s.end(u)
}

// runEach executes the commands of a unit one after the other, each with a timeout of its own.
func (s *schedule) runEach(u *unit) {
	for i, k := range u.calls {
		m := &meter{conn: s.conn, call: k}
		s.inTurn(u.keys, k.size, u.received, &k.reply, func(ctx context.Context) {
			if u.runExec != nil {
				u.runExec(ctx, m, &k.reply)
			} else {
				u.plans[i].run(ctx, s.conn.server.store, m, &k.reply)
			}
		})
		s.executed(k, int(m.values))
	}
}

func (s *schedule) end(u *unit) {
	for _, k := range u.calls {
		s.reading.Add(-k.weight)
	}
	s.forget(u)
	// Later units still refer to this one while they wait.
	u.calls, u.plans, u.runExec, u.keys, u.after = nil, nil, nil, nil, nil
	close(u.done)
	s.running.Add(-1)
	sleep.Wake(s.conn.progress)
}

// runAsBatch executes the commands of a unit as one batch. It returns false, and has changed
// nothing, if one of them cannot succeed. Each command must then be executed on its own.
func (s *schedule) runAsBatch(u *unit) bool {
	var sent int64
	for _, k := range u.calls {
		sent += k.size
	}
	t, errText := s.beginTurn(u.keys, sent, u.received)
	if errText != "" {
		return false
	}
	ctx, cancel := context.WithDeadline(context.Background(), t.deadline)
	defer cancel()
	items := make([]client.Item, 0, u.items)
	for _, p := range u.plans {
		items = append(items, p.items...)
	}
	res, err := s.conn.server.store.Batch(ctx, items)
	// On a full disk, the reads and deletions among the commands succeed by themselves.
	if err == nil && res.ConditionFailed || isInvalid(err) || errors.Is(err, client.ErrNoSpace) {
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
	s.endTurn(&t, &u.calls[0].reply)
	return true
}
