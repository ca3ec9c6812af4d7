package node

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// driverState is the state of a node that leads the metadata group. It reads the records,
// linearizably, lets the pure driver decide on a change, and writes that on condition that the
// records are unchanged. At most one read or write is in progress.
type driverState struct {
	agent *agent
	// driver is nil unless this node leads the metadata group, in this term.
	driver *placement.Driver
	term   uint64
	// busy is set during a read or write, stale when the records must be read again.
	busy, stale bool
	// records are those last read in this term.
	records *placement.State
	next    env.Instant
	// founders have reported before the cluster is founded; since is when this node became the
	// driver.
	founders map[uint64]placement.Node
	since    env.Instant
	// pending are the changes that nodes and operators requested, in that order.
	pending []pendingChange
}

// pendingChange is a change that is decided again until it is written or refused.
type pendingChange struct {
	// node, if not 0, can have only one pending change.
	node   env.NodeID
	decide func(*placement.State) (placement.Txn, error)
	// done gets the outcome; it may be nil.
	done func(error)
	// tries counts the writes that failed because the records had changed.
	tries int
}

// Limits of pending changes.
const (
	maxPending = 256
	maxTries   = 16
)

var (
	errNotDriver = errors.New("this node no longer leads the metadata group: try again")
	errBusy      = errors.New("too many pending changes: try again")
	errUnsettled = errors.New("the records changed concurrently too often: try again")
)

// reportRounds times ReportEvery is the time in which a new driver gets a report of every live
// node.
const reportRounds = 4

// expectFor is how long a new driver waits for late founders. It counts from the node's start: a
// metadata group that often changes its leader would otherwise never create the partitions.
func expectFor(cfg *placement.DriverConfig, up time.Duration) time.Duration {
	return min(cfg.ExpectFor, max(cfg.ExpectFor-up, reportRounds*cfg.ReportEvery))
}

// turnDriver is the part of a turn for the leader of the metadata group. It returns when to call it
// again.
func (a *agent) turnDriver(now env.Instant) env.Instant {
	d := &a.drive
	meta := a.node.Replica(placement.MetaGroup)
	if meta == nil || meta.Raft().Role() != raft.Leader {
		d.stepDown()
		return env.Never
	}
	if term := meta.Raft().Term(); d.driver == nil || d.term != term {
		d.stepDown()
		cfg := a.node.cfg.Sharding.Driver
		if a.node.cfg.Start == StartBootstrap {
			cfg.Expect = len(a.node.cfg.Members)
		}
		cfg.ExpectFor = expectFor(&cfg, now.Sub(a.node.started))
		d.driver, d.term, d.stale = placement.New(cfg, now), term, true
		d.founders, d.since = map[uint64]placement.Node{}, now
	}
	if d.busy {
		return env.Never
	}
	if d.stale {
		d.busy, d.stale = true, false
		a.node.use(meta).Read(&recordsRead{driver: d, term: d.term})
		return env.Never
	}
	if d.records == nil {
		return env.Never // the first report of this node makes the driver read them again
	}
	if d.next = min(d.next, d.driver.Deadline()); now < d.next && len(d.pending) == 0 {
		return d.next
	}
	if d.writeNext(now, meta) {
		return env.Never
	}
	d.next = d.driver.Deadline()
	return d.next
}

// Driver returns the driver that this node runs, nil if there is none. It is for tests that watch
// the node.
func (n *Node) Driver() *placement.Driver { return n.agent.drive.driver }

// stepDown ends the work as driver. Pending requests must be sent to the next one.
func (d *driverState) stepDown() {
	if d.driver == nil {
		return
	}
	pending := d.pending
	*d = driverState{agent: d.agent, busy: d.busy}
	for _, w := range pending {
		w.finish(errNotDriver)
	}
}

func (w *pendingChange) finish(err error) {
	if w.done != nil {
		w.done(err)
	}
}

// enqueue adds a pending change.
func (d *driverState) enqueue(w pendingChange) {
	if w.node != 0 {
		for i := range d.pending {
			if d.pending[i].node == w.node {
				d.pending[i].decide = w.decide
				return
			}
		}
	}
	switch {
	case d.driver == nil:
		w.finish(errNotDriver)
	case len(d.pending) >= maxPending:
		w.finish(errBusy)
	default:
		d.pending = append(d.pending, w)
	}
}

// writeNext writes the next change, if there is one.
func (d *driverState) writeNext(now env.Instant, meta *replica.Replica) bool {
	for len(d.pending) > 0 {
		w := &d.pending[0]
		txn, err := w.decide(d.records)
		if err == nil && !txn.Empty() {
			d.write(meta, &txn, func(same bool) {
				if w := &d.pending[0]; !same {
					if w.tries++; w.tries >= maxTries {
						d.finishFirst(errUnsettled)
					}
				}
				// After a successful write it is decided once more, and is then empty.
			})
			return true
		}
		d.finishFirst(err)
	}
	txn := d.driver.Step(now, d.records)
	if txn.Empty() {
		return false
	}
	d.write(meta, &txn, func(bool) {})
	return true
}

// finishFirst ends the first pending change.
func (d *driverState) finishFirst(err error) {
	w := d.pending[0]
	d.pending = append(d.pending[:0], d.pending[1:]...)
	w.finish(err)
}

// write writes a change; written is told whether the records were unchanged.
func (d *driverState) write(meta *replica.Replica, txn *placement.Txn, written func(same bool)) {
	d.busy = true
	cmd := machine.Command{Kind: machine.CmdApply, Time: d.agent.node.host.WallNow(), Ops: txn.MachineOps()}
	d.agent.node.use(meta).Write(machine.AppendCommand(nil, &cmd), &recordsWrite{driver: d, term: d.term, written: written})
}

// recordsRead reads all records of the metadata group.
type recordsRead struct {
	driver *driverState
	term   uint64
	pairs  []placement.Pair
	err    error
}

// pageBytes is the approximate size of one page of records.
const pageBytes = 1 << 20

// Read implements replica.Reader.
func (q *recordsRead) Read(m *machine.Machine) (size int) {
	var after []byte
	for more := true; more; {
		var page []machine.Pair
		if page, more, q.err = m.Scan(nil, after, 1024, pageBytes); q.err != nil {
			return size
		}
		for _, p := range page {
			size += len(p.Key) + len(p.Value)
			q.pairs = append(q.pairs, placement.Pair{Key: p.Key, Value: p.Value, Version: p.Version})
			after = p.Key
		}
	}
	return size
}

// ReadDone implements replica.Reader.
func (q *recordsRead) ReadDone(index uint64) {
	d := q.driver
	d.busy = false
	if d.driver == nil || d.term != q.term {
		return
	}
	records, err := placement.State{}, q.err
	if err == nil {
		records, err = placement.Decode(q.pairs, index)
	}
	if err != nil {
		d.agent.node.Fail(&recordsError{err})
		return
	}
	d.records, d.next = &records, 0
	if records.Bootstrapped() {
		d.agent.adopt(d.agent.node.host.Now(), &records)
	}
}

// ReadDropped implements replica.Reader.
func (q *recordsRead) ReadDropped(replica.Drop) { q.driver.reread(q.term) }

// reread reads the records again.
func (d *driverState) reread(term uint64) {
	d.busy = false
	if d.driver != nil && d.term == term {
		d.stale = true
	}
}

// recordsError says that the records of the metadata group are invalid for this program.
type recordsError struct{ err error }

func (e *recordsError) Error() string {
	return "invalid records in the metadata group: " + e.err.Error() +
		"; the node stops serving: start the version of the program that wrote them"
}

func (e *recordsError) Unwrap() error { return e.err }

// recordsWrite waits for a write of the records.
type recordsWrite struct {
	driver  *driverState
	term    uint64
	written func(same bool)
}

// Written implements replica.Writer.
func (q *recordsWrite) Written(res *machine.Result) {
	if d := q.driver; d.driver != nil && d.term == q.term {
		q.written(res.Status == machine.StatusOK)
	}
	q.driver.reread(q.term)
}

// WriteDropped implements replica.Writer. Reading the records shows the outcome.
func (q *recordsWrite) WriteDropped(replica.Drop) { q.driver.reread(q.term) }

// deliverReport processes the report of another node, and responds.
func (a *agent) deliverReport(now env.Instant, from env.NodeID, r *report) bool {
	if env.NodeID(r.body.Node) != from || from == a.node.cfg.ID {
		return false
	}
	if a.isStranger(from) || a.isRemoved(from) {
		r.body.Disclaim()
	}
	o := reportResponse{}
	if meta := a.node.Replica(placement.MetaGroup); meta != nil && meta.Raft().Role() == raft.Leader {
		o.leader, o.address = a.node.cfg.ID, a.node.addressOf(a.node.cfg.ID)
		o.leaders, o.gone, o.refused = a.handleReport(now, r)
	} else {
		leader, address := a.node.driverHint(from)
		o.leader, o.address = env.NodeID(leader), address
	}
	if a.table != nil && a.table.Version > r.version {
		o.table = a.tableFor(from)
	}
	a.node.host.Send(from, env.ChannelLog, appendReportResponse(nil, &o))
	return true
}

// handleReport passes a report of this node or another one to the driver, and returns the response.
func (a *agent) handleReport(now env.Instant, r *report) (leaders []groupLeader, gone []placement.Gone, refused string) {
	d := &a.drive
	if d.driver == nil {
		return nil, nil, ""
	}
	d.driver.HandleReport(now, r.body)
	refused = d.admit(now, r)
	if d.records == nil {
		return nil, nil, refused
	}
	for _, l := range d.driver.Leaders() {
		leaders = append(leaders, groupLeader{raft.GroupID(l.Group), env.NodeID(l.Node)})
		a.leaders[raft.GroupID(l.Group)] = env.NodeID(l.Node)
	}
	gone = d.driver.Gone(r.body.Node, r.body.Store)
	if env.NodeID(r.body.Node) == a.node.cfg.ID {
		for _, g := range gone {
			a.node.destroy(a.node.groups.add(raft.GroupID(g.Group)), raft.ReplicaID(g.Replica))
		}
	}
	return leaders, gone, refused
}

// admit adds a reporting node to the cluster, or records its new address. It returns why the node
// is refused, "" if it is not.
func (d *driverState) admit(now env.Instant, r *report) (refused string) {
	x := placement.Node{
		ID: r.body.Node, Address: r.body.Address, Store: r.body.Store, Weight: r.weight, Zone: r.zone,
	}
	if d.records == nil {
		return ""
	}
	if !d.records.Bootstrapped() {
		if d.agent.node.cfg.Start == StartBootstrap {
			d.foundCluster(now, &x)
		} else if r.join && !r.rejoin {
			d.transferToFounder(now, x.ID)
		}
		return ""
	}
	if d.records.Node(x.ID) == nil && !r.join {
		return fmt.Sprintf("node %d is not part of this cluster: start it with --join to add it", x.ID)
	}
	join := func(s *placement.State) (placement.Txn, error) {
		old := s.Node(x.ID) // the data of a known store is protected from older programs
		if old == nil || old.Store != x.Store {
			if wait := d.agent.node.levels.unconfirmed(env.NodeID(x.ID), x.Store, s.Cluster.Level); wait != "" {
				return placement.Txn{}, errors.New(wait)
			}
		}
		var there placement.Evidence
		if old != nil && old.Store != x.Store {
			there = d.driver.Evidence(d.agent.node.host.Now(), s, x.ID)
		}
		return placement.Join(s, x, r.rejoin, there)
	}
	txn, err := join(d.records)
	if err != nil {
		return err.Error()
	}
	if !txn.Empty() {
		d.enqueue(pendingChange{node: env.NodeID(x.ID), decide: join})
	}
	return ""
}

// foundersPatience times ReportEvery is how long a driver waits for all founders of the metadata
// group, before a majority of them is enough.
const foundersPatience = 10

// foundCluster founds the cluster once the initial members of the metadata group have reported. The
// other founders join like any node.
func (d *driverState) foundCluster(now env.Instant, x *placement.Node) {
	cfg, levels := &d.agent.node.cfg, &d.agent.node.levels
	d.founders[x.ID] = *x
	var founders, ready []placement.Node
	var unready []placement.Replica
	all := cfg.metaFounders()
	for _, m := range all {
		f, ok := d.founders[uint64(m.ID)]
		if !ok {
			continue
		}
		if founders = append(founders, f); levels.isReady(m.ID, f.Store, levels.supported()) {
			ready = append(ready, f)
		} else {
			unready = append(unready, placement.Replica{Node: f.ID, Store: f.Store})
		}
	}
	waited := now.Sub(d.since) >= foundersPatience*cfg.Sharding.ReportEvery
	if !waited && len(founders) < len(all) || len(founders) <= len(all)/2 {
		return
	}
	cluster := placement.Cluster{
		Name: cfg.ClusterName, Partitions: cfg.Sharding.Partitions, Replicas: cfg.Sharding.Replicas, Seed: d.agent.node.deps.Seed,
		Level: feature.LevelFirst,
	}
	keyTags := cfg.Sharding.KeyTags
	switch {
	case len(ready) == len(all), waited && keyTags && len(ready) > len(all)/2:
		// Key tags need the level. A founder that has not confirmed it joins later.
		founders = ready
		cluster.Level, cluster.KeyTags = levels.supported(), keyTags && levels.supportsLevels()
	case !waited || keyTags:
		levels.ask(unready, levels.supported())
		return
	}
	d.enqueue(pendingChange{node: cfg.ID, decide: func(s *placement.State) (placement.Txn, error) {
		if s.Bootstrapped() {
			return placement.Txn{}, nil
		}
		return placement.Bootstrap(s, cluster, founders)
	}})
}

// transferToFounder transfers the leadership to a node that can found the cluster. This node
// cannot: it lost its data before that, and does not know the parameters.
func (d *driverState) transferToFounder(now env.Instant, to uint64) {
	meta := d.agent.node.Replica(placement.MetaGroup)
	// Refused if that is no voter, or during a transfer; its next report comes soon.
	_ = d.agent.node.use(meta).Transfer(now, env.NodeID(to))
}
