package front

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/txn"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	// smallCommandBytes bounds a small write to a keyspace, and lockBytes the key and value of a lock.
	smallCommandBytes = 64 << 10
	lockBytes         = 4 << 10
	// A ration is rationPerSecond bytes, and can be saved up for rationBurst. Each write also pays
	// for recordOverhead.
	rationPerSecond = 8 << 10
	rationBurst     = 30 * time.Second
	recordOverhead  = 64
)

// rations limit the small writes that could otherwise use up the reserve in a moment. For each
// keyspace, and under "" for all other keys, they have the time up to which the ration is spent.
type rations map[string]env.Instant

// take returns SmallGrowth if the ration suffices for a write, and otherwise BulkGrowth.
func (r rations) take(now env.Instant, name string, size int) health.Growth {
	maps.DeleteFunc(r, func(_ string, spent env.Instant) bool { return spent <= now })
	spent := max(r[name], now).Add(time.Duration(size+recordOverhead) * time.Second / rationPerSecond)
	if spent.Sub(now) > rationBurst {
		return health.BulkGrowth
	}
	r[name] = spent
	return health.SmallGrowth
}

// spaceCheck decides whether a write may be proposed while a node is short of disk space. It is the
// only place that rejects writes with NO_SPACE. Only a write that might be rejected waits for a
// look at the state machine.
type spaceCheck struct {
	*request
	// Either parts or keyspace is set.
	parts    []txn.Part
	keyspace *machine.KeyspacePart
	proceed  func()
	// loads is set by atRisk for a step of an import or a restore of a keyspace.
	loads bool

	// These fields belong to the apply job until ReadDone.
	repeated, copiesLargeValue bool
	live, history              int64
}

// checkSpace calls proceed, unless it rejects the write. parts are those of a transaction that
// spans partitions, or nil. Its coordinator decides for all of them, so that no part is prepared in
// vain, and no participant has to refuse one.
func (q *request) checkSpace(parts []txn.Part, proceed func()) {
	c := &spaceCheck{request: q, parts: parts, proceed: proceed}
	if parts == nil {
		command := q.kind.command(q.req)
		c.keyspace = command.Keyspace
		if c.keyspace == nil {
			c.parts = []txn.Part{{Group: q.replica.Group(), Ops: command.Ops}}
		}
	}
	switch {
	case !leads(q.replica) || !c.atRisk():
		proceed()
	case q.replica.Settled():
		q.use().ReadStale(c)
	default: // An earlier leader may have committed this very write.
		q.use().Read(c)
	}
}

// atRisk reports whether the write adds data to a partition that is short of space.
func (c *spaceCheck) atRisk() (risk bool) {
	if c.keyspace != nil {
		if c.SpaceBlocker(c.replica.Group(), health.BulkGrowth) != 0 {
			risk, c.loads = keyspace.NeedsSpace(c.keyspace.Request)
		}
		return risk
	}
	for _, p := range c.parts {
		growth, _ := growthOf(p.Ops)
		mayGrow := growth != health.NoGrowth || slices.ContainsFunc(p.Ops, isExpire)
		if mayGrow && c.SpaceBlocker(p.Group, health.BulkGrowth) != 0 {
			return true
		}
	}
	return false
}

func isExpire(op kvop.Op) bool { return op.Kind == kvop.Expire }

// Read implements replica.Reader.
func (c *spaceCheck) Read(m *machine.Machine) int {
	// The commands of a restore have no session, whatever the request says.
	c.repeated = c.req.Restore == 0 && c.req.Session != 0 && !m.SeqUnused(c.req.Session, c.req.Seq)
	if c.keyspace != nil {
		c.live, c.history = m.KeyspaceSize(c.keyspace.Name)
		return 0
	}
	// A new TTL renews a lock, but it also writes the value again, to the engine and to the journal.
	c.copiesLargeValue = slices.ContainsFunc(c.parts[0].Ops, func(op kvop.Op) bool {
		if !isExpire(op) {
			return false
		}
		old, err := m.Get(op.Key) // Applying the write reports the error.
		return err == nil && len(old.Value) > lockBytes
	})
	return 0
}

// ReadDone implements replica.Reader.
func (c *spaceCheck) ReadDone(uint64) {
	if c.repeated { // The session executes nothing, and returns the result of the earlier attempt.
		c.proceed()
		return
	}
	node := c.blocker()
	if node == 0 {
		c.proceed()
		return
	}
	c.rejectInvalid(reasonf(kvpb.Reason_NO_SPACE, "the disk of node %d is nearly full, so writes that add data are rejected: "+
		"free some space on it, enlarge it, or delete keys that you do not need", node))
}

// ReadDropped implements replica.Reader.
func (c *spaceCheck) ReadDropped(why replica.Drop) { c.dropped(why) }

// blocker returns the node that has no room for the write, or 0.
func (c *spaceCheck) blocker() env.NodeID {
	if c.keyspace != nil {
		return c.SpaceBlocker(c.replica.Group(), c.keyspaceGrowth())
	}
	for _, p := range c.parts {
		growth, rationed := growthOf(p.Ops)
		if c.copiesLargeValue {
			growth = health.BulkGrowth
		} else if rationed > 0 {
			growth = c.rations.take(c.Host.Now(), "", rationed)
		}
		if node := c.SpaceBlocker(p.Group, growth); node != 0 {
			return node
		}
	}
	return 0
}

// SpaceBlocker returns the node that keeps a group from growing in this way, or 0.
func (b *backend) SpaceBlocker(g raft.GroupID, growth health.Growth) env.NodeID {
	var voters []env.NodeID
	if r := b.Replicas.Replica(g); r != nil {
		voters = r.Membership().VoterNodes()
	} else if t := b.Directory.Table(); t != nil && t.Partition(uint64(g)) != nil {
		for _, id := range t.Partition(uint64(g)).Replicas {
			voters = append(voters, env.NodeID(id))
		}
	}
	return b.Space.Blocker(growth, voters)
}

// keyspaceGrowth classifies a command that adds data to a keyspace.
func (c *spaceCheck) keyspaceGrowth() health.Growth {
	command := c.keyspace.Request
	small := c.Space.SmallKeyspace()
	switch {
	case len(command) > smallCommandBytes || c.live > small || c.loads:
		return health.BulkGrowth
	case c.live+c.history > small:
		// This may be an application like Patroni, which writes little and never compacts. It may
		// also be the one that has filled the disk, by overwriting a few keys.
		return c.rations.take(c.Host.Now(), string(c.keyspace.Name), len(command))
	}
	return health.SmallGrowth
}

// growthOf classifies the operations of one partition. A small write needs a ration for rationed
// bytes.
func growthOf(ops []kvop.Op) (growth health.Growth, rationed int) {
	if probesLease(ops) {
		return health.NoGrowth, 0
	}
	for i := range ops {
		op := &ops[i]
		size := len(op.Key) + len(op.Value)
		switch {
		case !op.Kind.Writes(), op.Kind == kvop.Delete, op.Kind == kvop.Expire:
		case size > lockBytes, op.Kind == kvop.Restore:
			return health.BulkGrowth, 0
		case kvop.IsLeaseRecord(op.Key):
			// Renewals and revocations write these, and the number of leases is bounded.
		case kvop.IsLockKey(op.Key):
			growth = health.SmallGrowth
		case op.Kind == kvop.LeasedPut && op.Cond != kvop.CondNone:
			// This is how the clients of Redis take locks, but also how some fill caches.
			growth = health.SmallGrowth
			rationed += size
		default:
			return health.BulkGrowth, 0
		}
	}
	return growth, rationed
}

// probesLease reports whether the operations only put a small key with a lease, and delete it
// again. That is how a waiter for a lock finds out whether the holder's lease exists.
func probesLease(ops []kvop.Op) bool {
	if len(ops) == 0 || ops[0].Kind != kvop.LeasedPut || ops[0].Lease == 0 || ops[len(ops)-1].Kind != kvop.Delete {
		return false
	}
	return !slices.ContainsFunc(ops, func(op kvop.Op) bool { return !bytes.Equal(op.Key, ops[0].Key) || len(op.Value) > lockBytes })
}
