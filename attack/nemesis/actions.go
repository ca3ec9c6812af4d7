package nemesis

import (
	"context"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// The counters that power losses add to the evidence.
const (
	CounterWrites    = "file writes seen before power losses"
	CounterSyncs     = "syncs seen before power losses"
	CounterLostBytes = "unsynced bytes lost by power losses"
)

// resumeGrace bounds the resumption of nodes and clients after the run was canceled.
const resumeGrace = time.Second

func (x *Executor) running(id uint64) bool { return slices.Contains(x.target.Nodes.Running(), id) }

// paused reports whether a node is paused. Nodes that others restart as well can say so themselves.
func (x *Executor) paused(id uint64) bool {
	if nodes, ok := x.target.Nodes.(interface{ Paused() []uint64 }); ok {
		return slices.Contains(nodes.Paused(), id)
	}
	return x.pausedBy[id] != nil && x.running(id)
}

// signal applies an operation to a node, and reports whether it took effect. It skips a node that
// is down (NEMESIS-3).
func (x *Executor) signal(ctx context.Context, doing string, id uint64, do func(context.Context, uint64) error) bool {
	if !x.running(id) {
		return false
	}
	err := do(ctx, id)
	if err != nil && (!x.IgnoreExits || x.running(id)) {
		x.Try(doing, err)
	}
	return err == nil
}

// stop kills a node until the fault ends, without counting that as an effect.
func (x *Executor) stop(ctx context.Context, a *Active, id uint64) bool {
	x.signaling.Lock()
	defer x.signaling.Unlock()
	if !x.signal(ctx, "killing", id, x.target.Nodes.Kill) {
		return false
	}
	delete(x.pausedBy, id)
	a.Killed = append(a.Killed, id)
	return true
}

// Kill kills those of the nodes that run, until the fault ends.
func (x *Executor) Kill(ctx context.Context, a *Active, ids ...uint64) {
	for _, id := range ids {
		if x.stop(ctx, a, id) {
			a.Effects++
		}
	}
}

// Stop stops a node until the fault ends, unless it is down. It reports whether the node had to be
// killed, because it had not ended when ctx did.
func (x *Executor) Stop(ctx context.Context, a *Active, id uint64) (killed bool) {
	stop := func(ctx context.Context, id uint64) error {
		graceful, err := x.target.Operator.Stop(ctx, id)
		killed = err == nil && !graceful
		return err
	}
	if x.signal(ctx, "stopping", id, stop) {
		a.Killed = append(a.Killed, id)
		a.Effects++
	}
	return killed
}

// Restart starts a node if it is a member and down.
func (x *Executor) Restart(ctx context.Context, id uint64) error {
	x.signaling.Lock()
	defer x.signaling.Unlock()
	if !slices.Contains(x.target.Nodes.Members(), id) || x.running(id) {
		return nil
	}
	delete(x.pausedBy, id)
	return x.target.Nodes.Start(ctx, id)
}

// Pause pauses those of the nodes that run and are not paused yet, until the fault ends.
func (x *Executor) Pause(ctx context.Context, a *Active, ids ...uint64) {
	x.signaling.Lock()
	defer x.signaling.Unlock()
	for _, id := range ids {
		if !x.paused(id) && x.signal(ctx, "pausing", id, x.target.Nodes.Pause) {
			x.pausedBy[id] = a
			a.Paused = append(a.Paused, id)
			a.Effects++
		}
	}
}

// PauseClient pauses a client until the fault ends, and returns its number. It returns 0 if no
// client could be paused within the timeout.
func (x *Executor) PauseClient(ctx context.Context, a *Active, timeout time.Duration) int {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	client, resume, err := x.target.Clients.PauseClient(ctx)
	if !x.Try("pausing a client", err) || client == 0 {
		return 0
	}
	a.resumeClient = resume
	a.Effects++
	return client
}

// resume continues what a fault has paused. It does so even if ctx has ended, because the shutdown
// of the run may wait for a paused client.
func (x *Executor) resume(ctx context.Context, a *Active) {
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), resumeGrace)
		defer cancel()
	}
	x.signaling.Lock()
	defer x.signaling.Unlock()
	for _, id := range a.Paused {
		if x.pausedBy[id] != a {
			continue // Another fault has killed the node in the meantime.
		}
		if x.paused(id) {
			if err := x.target.Nodes.Resume(ctx, id); !x.IgnoreExits || x.paused(id) {
				x.Try("resuming", err)
			}
		}
		delete(x.pausedBy, id)
	}
	if a.resumeClient != nil {
		x.Try("resuming a client", a.resumeClient(ctx))
	}
}

// Disturb applies a rule to links until the fault ends. It may be called once for each fault.
func (x *Executor) Disturb(a *Active, links []relay.Link, rule relay.Rule) {
	rules := map[relay.Link]relay.Rule{}
	for _, l := range links {
		rules[l] = rule
	}
	x.disturb(a, rules)
}

func (x *Executor) disturb(a *Active, rules map[relay.Link]relay.Rule) {
	if len(rules) > 0 {
		x.changeRules(func() { a.rules, a.before = rules, x.linkEffects(rules) })
	}
}

// linkEffects returns the effects so far that some rules can have caused on their links.
func (x *Executor) linkEffects(rules map[relay.Link]relay.Rule) (sum int64) {
	for l, rule := range rules {
		sum += effectsOf(rule, x.target.Network.Effects(l))
	}
	return sum
}

// LosePower cuts the power of nodes until the fault ends, and returns what they lost.
func (x *Executor) LosePower(ctx context.Context, a *Active, ids ...uint64) []process.PowerLoss {
	losses, err := x.target.Power.LosePower(ctx, ids...)
	x.Try("cutting the power", err)
	x.signaling.Lock()
	defer x.signaling.Unlock()
	for _, loss := range losses {
		if loss.Killed {
			delete(x.pausedBy, loss.Node)
			a.Killed = append(a.Killed, loss.Node)
			if loss.Writes > 0 {
				a.Effects++
			}
		}
		x.Count(CounterWrites, loss.Writes)
		x.Count(CounterSyncs, loss.Syncs)
		x.Count(CounterLostBytes, loss.LostBytes)
	}
	return losses
}

// flickerPeriod is the time between two jumps of a clock that flickers.
const flickerPeriod = 10 * time.Millisecond

// ShiftClocks shifts the clocks of nodes until ctx ends, or makes them flicker. It returns how
// often the nodes have read a wrong time.
func ShiftClocks(ctx context.Context, clocks Clocks, offset time.Duration, flicker bool, ids ...uint64) uint64 {
	shift := func(offset time.Duration) (reads int64) {
		for _, id := range ids {
			reads += clocks.ShiftClock(id, offset)
		}
		return reads
	}
	before := shift(offset)
	for next := time.Duration(0); flicker && sleep.For(ctx, flickerPeriod); next = offset - next {
		shift(next)
	}
	<-ctx.Done()
	return uint64(shift(0) - before)
}

// DelaySyncs delays the syncs of nodes until ctx ends, and returns the number of those syncs.
func DelaySyncs(ctx context.Context, syncs Syncs, delay time.Duration, ids ...uint64) (delayed uint64) {
	var ends []func() int
	for _, id := range ids {
		ends = append(ends, syncs.DelaySyncs(id, delay))
	}
	<-ctx.Done()
	for _, end := range ends {
		delayed += uint64(end())
	}
	return delayed
}

// Wipe kills a node until the fault ends, and removes its data. It returns the number of files that
// it removed. A node that is down already is left alone.
func (x *Executor) Wipe(ctx context.Context, a *Active, id uint64) int {
	if !x.stop(ctx, a, id) {
		return 0
	}
	files, err := x.target.Disks.Wipe(ctx, id)
	if x.Try("wiping", err) && files > 0 {
		a.Effects++
	}
	return files
}

// Corrupt kills a node until the fault ends, and damages one of its files. It returns a description
// of the damage, or "" if there is none. A node that is down already is left alone.
func (x *Executor) Corrupt(ctx context.Context, a *Active, id, seed uint64, pattern string) string {
	if !x.stop(ctx, a, id) {
		return ""
	}
	damage, err := x.target.Disks.Corrupt(ctx, id, seed, pattern)
	if x.Try("corrupting", err) && damage != "" {
		a.Effects++
	}
	return damage
}
