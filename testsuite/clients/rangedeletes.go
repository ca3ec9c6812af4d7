package clients

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/testsuite/clients/ledger"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/watches"
)

// OracleRangeDeletes requires that a range delete removes exactly the keys of its range and returns
// their number, and that lists see it, like a large transaction, completely or not at all.
const OracleRangeDeletes = "range-deletes"

const clearedPrefix = "cleared/"

// rangeDeleteDriver fills prefixes with large transactions, and deletes ranges of them. The ledger
// has each key that they write, so watches, snapshots and backups are checked against them too.
type rangeDeleteDriver struct{ *watchDriver }

func newRangeDeletes(r *Run) driver {
	d := rangeDeleteDriver{&watchDriver{Run: r}}
	if _, scarce := r.plan.Limits[limit.Watches]; !scarce && r.stream("range deletes", 0).IntN(2) == 0 {
		d.add("the watch of the range deletes", watches.Watch{}, clearedPrefix)
	}
	return d
}

func (d rangeDeleteDriver) start() {
	d.watchDriver.start()
	for i := range 2 {
		s := d.stream("range deletes", 1+i)
		at, _ := d.beforeFault(s, 12*d.writeTime())
		d.planned.Go(func() {
			if d.until(at) {
				d.newDoomed(d.ctx, s).fillAndDelete(s, plan.Pick(s, 0, 0, 3, 12, 40, 130))
			}
		})
	}
}

// finish sometimes uses a prefix with more keys than a batch or a step has, which would hardly get
// through during the faults.
func (d rangeDeleteDriver) finish(ctx context.Context) error {
	if s := d.stream("range deletes/final", 0); s.IntN(3) == 0 {
		d.newDoomed(ctx, s).fillAndDelete(s, plan.Pick(s, 115, 130, 300, 1010, 1100))
	}
	return nil
}

func (d rangeDeleteDriver) newDoomed(ctx context.Context, s *rand.Rand) *doomed {
	// A restored cluster has the prefixes of the first cluster.
	return &doomed{Run: d.Run, ctx: ctx, prefix: fmt.Sprintf("%s%x-%d/", clearedPrefix, s.Uint32(), d.versionBase), states: []keySet{{}}}
}

// keySet is a set of keys.
type keySet map[string]bool

// doomed is a prefix that one client changes, with one call after the other, while others list it.
type doomed struct {
	*Run
	ctx    context.Context
	prefix string

	statesMu sync.Mutex
	// states has the keys at the beginning, and after each call that has begun and has not failed.
	// The cluster has reached at least states[reached].
	states  []keySet
	reached int
	// partial is set while the last call may have been applied to only some of its keys.
	partial bool
}

// doomedNames are the ends of keys, and of the bounds of ranges. Each is next to another one in the
// order of keys, or to the end of the keys that begin with another one.
var doomedNames = []string{
	"k", "k\x00", "k/", "k/\x00", "k/m", "k/m\x00", "k/m/0002", "k/m0", "k/\xff", "k/\xff\xff", "k0", "k\xff", "k\xff\x00", "l",
}

// fillAndDelete stops after the first call whose outcome is unknown.
func (p *doomed) fillAndDelete(s *rand.Rand, size int) {
	const deletes = 3
	a := p.anyActor(s)
	var keys []string
	for _, name := range doomedNames {
		keys = append(keys, p.prefix+name)
	}
	for i := range size {
		keys = append(keys, fmt.Sprintf("%sk/m/%04d-", p.prefix, i))
	}
	known := p.fill(s, a, keys)
	for i := 0; i < deletes && known; i++ {
		known = p.deleteRange(s, a, p.drawRange(s))
	}
	if known {
		p.deleteRange(s, a, client.ListSpec{Prefix: []byte(p.prefix)})
	}
	p.list(s)
}

func (p *doomed) drawRange(s *rand.Rand) (r client.ListSpec) {
	bound := func() []byte { return []byte(p.prefix + plan.Pick(s, doomedNames...)) }
	switch s.IntN(4) {
	case 0:
		return client.ListSpec{Prefix: bound()}
	case 1:
		return client.ListSpec{Prefix: []byte(p.prefix + plan.Pick(s, "k", "k/")), From: plan.Pick(s, bound(), nil), To: plan.Pick(s, bound(), nil)}
	}
	r = (client.ListSpec{From: bound(), To: bound()})
	if string(r.From) > string(r.To) && s.IntN(4) > 0 {
		r.From, r.To = r.To, r.From
	}
	return r
}

func selects(r *client.ListSpec, key string) bool {
	return strings.HasPrefix(key, string(r.Prefix)) && key >= string(r.From) && (len(r.To) == 0 || key < string(r.To))
}

// fill writes the keys in one transaction, or else in smaller ones.
func (p *doomed) fill(s *rand.Rand, a *actor, keys []string) (known bool) {
	const smaller = 120
	put := func(keys []string) history.Outcome {
		op, next := client.Op{Kind: client.KindBatch}, p.newest()
		for _, key := range keys {
			op.Items, next[key] = append(op.Items, client.Item{Kind: client.KindPut, Key: []byte(key), Value: fmt.Appendf(nil, "%x", s.Uint32())}), true
		}
		// MSET cannot keep a TTL. Below feature level 8, a large one works in steps.
		f, large := a.pick(s), len(keys) > 128
		op.Items[0].KeepTTL = s.IntN(2) == 0
		_, isRedis := f.(redisFront)
		got := p.change(s, next, large && isRedis && !op.Items[0].KeepTTL, func(ctx context.Context) reply { return a.doOn(ctx, s, f, op) })
		if got.outcome == history.OK && large {
			p.count("transactions with more than 128 writes", 1)
		}
		return got.outcome
	}
	if outcome := put(keys); outcome != history.Failed {
		return outcome == history.OK
	}
	for part := range slices.Chunk(keys, min(smaller, len(keys)/3+1)) {
		if outcome := put(part); outcome != history.OK {
			return outcome == history.Failed
		}
	}
	return true
}

// newest returns a copy of the last state.
func (p *doomed) newest() keySet {
	p.statesMu.Lock()
	defer p.statesMu.Unlock()
	return maps.Clone(p.states[len(p.states)-1])
}

// change makes a call that leads to the next state, and lists the prefix in the meantime.
func (p *doomed) change(s *rand.Rand, next keySet, inSteps bool, call func(context.Context) reply) reply {
	p.statesMu.Lock()
	p.states, p.partial = append(p.states, next), inSteps
	p.statesMu.Unlock()
	var lists sync.WaitGroup
	for range 2 {
		s := fork(s)
		lists.Go(func() {
			sleep.For(p.ctx, time.Duration(s.Float64()*3*float64(p.writeTime())))
			p.list(s)
		})
	}
	ctx, cancel := p.anyActor(s).context(s)
	stop := context.AfterFunc(p.ctx, cancel)
	got := call(ctx)
	stop()
	cancel()
	lists.Wait()
	p.statesMu.Lock()
	defer p.statesMu.Unlock()
	switch got.outcome {
	case history.OK:
		p.reached, p.partial = len(p.states)-1, false
	case history.Failed:
		p.states, p.partial = p.states[:len(p.states)-1], false
	}
	return got
}

// intruderSuffix ends the keys that are inserted into a range while it is deleted. The states omit
// them.
const intruderSuffix = "+"

// list requires that the prefix is in one of the possible states. It returns the intruders.
func (p *doomed) list(s *rand.Rand) (intruders keySet, listed bool) {
	a := p.anyActor(s)
	ctx, cancel := context.WithTimeout(p.ctx, a.config.RequestTimeout)
	defer cancel()
	got := a.list(ctx, a.pick(s), client.ListSpec{Prefix: []byte(p.prefix), KeysOnly: true}, nil)
	if got.outcome != history.OK {
		return nil, false
	}
	seen, intruders := keySet{}, keySet{}
	for _, pair := range got.Pairs {
		if key := string(pair.Key); strings.HasSuffix(key, intruderSuffix) {
			intruders[key] = true
		} else {
			seen[key] = true
		}
	}
	p.statesMu.Lock()
	defer p.statesMu.Unlock()
	before, after := p.states[p.reached], p.states[len(p.states)-1]
	fewer, more := before, after
	if len(fewer) > len(more) {
		fewer, more = more, fewer
	}
	between := p.partial && len(missing(seen, more)) == 0 && len(missing(fewer, seen)) == 0
	if !between && !maps.Equal(seen, before) && !maps.Equal(seen, after) {
		p.violate(OracleRangeDeletes, "keys", "a list of %q has %d keys, but there are %d before and %d after the current call; of the latter it lacks %s, and it adds %s",
			p.prefix, len(seen), len(before), len(after), names(missing(after, seen), p.prefix), names(missing(seen, after), p.prefix))
	}
	return intruders, true
}

// missing returns the keys of a that are not in b.
func missing(a, b keySet) (keys []string) {
	for key := range a {
		if !b[key] {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// names describes the first few keys without their prefix.
func names(keys []string, prefix string) string {
	return strings.ReplaceAll(fmt.Sprintf("%q", keys[:min(len(keys), 5)]), prefix, "")
}

// deleteRange deletes a range, sometimes while another client inserts a key into it.
func (p *doomed) deleteRange(s *rand.Rand, a *actor, r client.ListSpec) (known bool) {
	before, after := p.newest(), p.newest()
	maps.DeleteFunc(after, func(key string, _ bool) bool { return selects(&r, key) })
	doomedKeys := missing(before, after)
	by := fmt.Sprintf("a range delete of client %d", a.number)
	var writes []*ledger.Write
	for _, key := range doomedKeys {
		writes = append(writes, p.ledger.Begin(ledger.Write{Key: key, Effect: ledger.Delete, By: by}))
	}
	intruder := p.intrude(s, &r, doomedKeys)
	call := a.drawRangeDelete(s)
	got := p.change(s, after, call.inSteps, func(ctx context.Context) reply { return call.do(ctx, r) })
	for _, w := range writes {
		p.ledger.End(w, fateOf(&client.Item{}, &got, 1), 0, nil)
	}
	inserted := intruder.wait()
	if got.outcome != history.OK {
		return got.outcome == history.Failed && intruder == nil
	}
	p.count("range deletes acknowledged", 1)
	p.count("keys removed by range deletes", got.Count)
	least, most := len(doomedKeys), len(doomedKeys)
	if intruder != nil {
		switch remaining, listed := p.list(s); {
		case !listed || inserted != history.OK:
			most++
		case !remaining[intruder.key]:
			least, most = least+1, most+1
		}
	}
	if got.Count < least || got.Count > most {
		p.violate(OracleRangeDeletes, "count", "%s with the prefix %q from %q to %q returned %d, but it removed %d keys", by, r.Prefix, r.From, r.To, got.Count, least)
	}
	return intruder == nil || p.evict(s, intruder.key, inserted)
}

// intruder is a put of a new key into a range that is being deleted.
type intruder struct {
	key     string
	outcome chan history.Outcome
}

// intrude sometimes starts an intruder, which the ledger does not know. Otherwise it returns nil.
func (p *doomed) intrude(s *rand.Rand, r *client.ListSpec, keys []string) *intruder {
	if len(keys) == 0 || s.IntN(2) == 0 {
		return nil
	}
	in := &intruder{key: fmt.Sprintf("%s%x%s", plan.Pick(s, keys...), s.Uint32(), intruderSuffix), outcome: make(chan history.Outcome, 1)}
	if !selects(r, in.key) {
		return nil
	}
	delay, s := time.Duration(s.Float64()*2*float64(p.writeTime())), fork(s)
	p.background.Go(func() {
		sleep.For(p.ctx, delay)
		in.outcome <- p.unrecorded(s, client.Op{Kind: client.KindPut, Key: []byte(in.key), Value: []byte("1")})
	})
	return in
}

func (in *intruder) wait() history.Outcome {
	if in == nil {
		return history.Failed
	}
	return <-in.outcome
}

// evict removes an intruder, and reports whether it is certainly gone.
func (p *doomed) evict(s *rand.Rand, key string, inserted history.Outcome) bool {
	return inserted != history.Unknown && p.unrecorded(s, client.Op{Kind: client.KindDelete, Key: []byte(key)}) == history.OK
}

// unrecorded executes an operation without the ledger.
func (p *doomed) unrecorded(s *rand.Rand, op client.Op) history.Outcome {
	a := p.anyActor(s)
	ctx, cancel := context.WithTimeout(p.ctx, a.config.RequestTimeout)
	defer cancel()
	return goFront{a}.do(ctx, s, &op).outcome
}
