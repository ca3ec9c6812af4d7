package control

import (
	"errors"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
)

// Driver runs the placement driver while the node leads the metadata group. It reads the records
// linearizably, lets the pure placement.Driver decide on a change, and writes the change on
// condition that the records are still the same (NODE-15).
type Driver struct {
	local
	dir    *Directory
	levels *Levels
	// onRecords receives the records of a bootstrapped cluster each time they have been read.
	onRecords func(now env.Instant, records *placement.State)
	// started is when the node started.
	started env.Instant
	// busy is set during a read or write of the records, of which there is at most one at a time.
	// It outlives the term in which the operation began.
	busy bool
	leadership
}

// leadership is the state of the Driver during one term as leader. It is zero on other nodes.
type leadership struct {
	planner *placement.Driver
	term    uint64
	// since is when this node became the driver, and firstTable the version of its table then.
	since      env.Instant
	firstTable uint64
	// records are the records as last read in this term, or nil. stale is set if they must be read
	// again.
	records *placement.State
	stale   bool
	// nextStep is when the planner must run again.
	nextStep env.Instant
	// reported holds the nodes that have reported before the cluster is bootstrapped.
	reported map[uint64]placement.Node
	// pending holds the changes that nodes and operators have requested, oldest first.
	pending []pendingChange
}

// decision computes a change of the records. An empty change means that nothing is left to do.
type decision func(*placement.State) (placement.Txn, error)

// pendingChange is a requested change. It is decided anew on the current records until it has been
// written or is rejected.
type pendingChange struct {
	// node is the node that the change admits, or 0. Each node has at most one pending change.
	node   env.NodeID
	decide decision
	// done receives the outcome. It may be nil.
	done func(error)
	// conflicts counts the writes that failed because the records had changed.
	conflicts int
}

func (c *pendingChange) finish(err error) {
	if c.done != nil {
		c.done(err)
	}
}

var (
	errNotDriver = errors.New("this node no longer leads the metadata group: try again")
	errBusy      = errors.New("too many pending changes: try again")
	errConflicts = errors.New("the records changed concurrently too often: try again")
)

// reportRounds is the number of report intervals within which a new driver hears from every live
// node.
const reportRounds = 4

// expectFor returns how long a new driver waits for late initial members. The wait counts from the
// start of the node, because a metadata group that changes its leader often would otherwise never
// create the partitions.
func expectFor(cfg *placement.DriverConfig, uptime time.Duration) time.Duration {
	return min(cfg.ExpectFor, max(cfg.ExpectFor-uptime, reportRounds*cfg.ReportEvery))
}

// Planner returns the placement.Driver that this node runs, or nil. It is for tests that observe
// the node.
func (d *Driver) Planner() *placement.Driver { return d.planner }

// active reports whether this node is the placement driver.
func (d *Driver) active() bool { return d.planner != nil }

// bootstrapped reports whether this node is the driver and has read the records of a bootstrapped
// cluster.
func (d *Driver) bootstrapped() bool { return d.records != nil && d.records.Bootstrapped() }

// Turn does the work that is due, and returns when it must be called again.
func (d *Driver) Turn(now env.Instant) env.Instant {
	if !d.cfg.sharded() {
		return env.Never
	}
	meta := d.leading(placement.MetaGroup)
	if meta == nil {
		d.stepDown()
		return env.Never
	}
	if term := meta.Raft().Term(); !d.activeIn(term) {
		d.stepDown()
		d.takeOver(now, term)
	}
	if d.busy {
		return env.Never
	}
	if d.stale {
		d.busy, d.stale = true, false
		d.replicas.Use(meta).Read(&recordsRead{driver: d, term: d.term})
		return env.Never
	}
	if d.records == nil {
		return env.Never
	}
	d.nextStep = min(d.nextStep, d.planner.Deadline())
	if now < d.nextStep && len(d.pending) == 0 {
		return d.nextStep
	}
	if d.writeNext(now, meta) {
		return env.Never
	}
	d.nextStep = d.planner.Deadline()
	return d.nextStep
}

// activeIn reports whether this node is the placement driver in the given term.
func (d *Driver) activeIn(term uint64) bool { return d.active() && d.term == term }

// takeOver makes this node the driver for a term.
func (d *Driver) takeOver(now env.Instant, term uint64) {
	cfg := d.cfg.Sharding.Driver
	// An initial member that has lost its disk must also wait for the others.
	cfg.Expect = len(d.cfg.Members)
	cfg.ExpectFor = expectFor(&cfg, now.Sub(d.started))
	d.planner, d.term, d.stale = placement.New(cfg, now), term, true
	d.reported, d.since, d.firstTable = map[uint64]placement.Node{}, now, d.dir.TableVersion()
	d.announce("this node now decides about nodes and partitions, and logs why: it leads the metadata group")
}

// stepDown ends this node's term as driver. Pending requests must be sent again, to the next
// driver.
func (d *Driver) stepDown() {
	if !d.active() {
		return
	}
	pending := d.pending
	d.leadership = leadership{}
	for _, c := range pending {
		c.finish(errNotDriver)
	}
}

// enqueue adds a pending change, or replaces the pending change of the same node.
func (d *Driver) enqueue(c pendingChange) {
	if c.node != 0 {
		for i := range d.pending {
			if d.pending[i].node == c.node {
				d.pending[i].decide = c.decide
				return
			}
		}
	}
	switch {
	case !d.active():
		c.finish(errNotDriver)
	case len(d.pending) >= d.cfg.Limits.PendingChanges:
		d.cfg.Limits.Observer.Reached(limit.PendingChanges)
		c.finish(errBusy)
	default:
		d.pending = append(d.pending, c)
	}
}

// writeNext starts to write the next change, and reports whether there was one. Requested changes
// take precedence over those of the planner.
func (d *Driver) writeNext(now env.Instant, meta *replica.Replica) bool {
	for len(d.pending) > 0 {
		txn, err := d.pending[0].decide(d.records)
		if err == nil && !txn.Empty() {
			// The change stays pending. After a successful write, its next decision is empty.
			d.write(meta, &txn, func() {
				d.pending[0].conflicts++
				if d.pending[0].conflicts >= d.cfg.Limits.Conflicts {
					d.cfg.Limits.Observer.Reached(limit.ChangeConflicts)
					d.finishFirst(errConflicts)
				}
			})
			return true
		}
		d.finishFirst(err)
	}
	txn := d.planner.Step(now, d.records)
	d.announce(d.planner.Events()...)
	if txn.Empty() {
		return false
	}
	d.write(meta, &txn, func() {})
	return true
}

// finishFirst completes the oldest pending change.
func (d *Driver) finishFirst(err error) {
	c := d.pending[0]
	d.pending = append(d.pending[:0], d.pending[1:]...)
	c.finish(err)
}
