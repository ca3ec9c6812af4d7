package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/kv/versions"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

var (
	// ErrChanged means that the data differs from what was inspected.
	ErrChanged = errors.New("the data has changed since it was inspected")
	// ErrDone means that the same plan has already created the new directory.
	ErrDone = errors.New("this was done already")
)

// Paths are the directories of one node.
type Paths struct {
	FS env.FS
	// From is the data directory of the stopped node. To is its directory in the new cluster; it
	// must be missing or empty. Both are clean paths, and neither is inside the other.
	From, To string
	// ClusterID is the id that belongs to the new cluster's name (server.ClusterID).
	ClusterID uint64
	// Now is the wall clock, from which the versions of the new cluster start.
	Now time.Time
}

// Apply makes the node's data directory for the new cluster. If it fails or ctx ends, it deletes
// what it has built. It can be repeated after any failure.
func Apply(ctx context.Context, p *Plan, at Paths) (err error) {
	if err := p.Check(); err != nil {
		return err
	}
	lock, err := datadir.Lock(at.FS, at.From)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	c := conversion{plan: p, at: at}
	if p.Sharded {
		if c.table, err = placement.DecodeTable(p.Table); err != nil {
			return fmt.Errorf("the plan's partition table: %w", err)
		}
	}
	if err := c.readOld(); err != nil {
		return err
	}
	if err := c.checkDone(); err != nil {
		return err
	}
	to, err := openTarget(at.FS, at.To)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, to.close()) }()
	if err := cmp.Or(c.build(ctx, to.partial), ctx.Err()); errors.Is(err, datadir.ErrLocked) {
		return err // another process is building it
	} else if err != nil {
		return errors.Join(fmt.Errorf("preparing %s: %w", at.To, err), to.discard())
	}
	return to.publish()
}

// conversion makes the new directory of one node.
type conversion struct {
	plan   *Plan
	table  placement.State // of the plan, empty in an unsharded cluster
	at     Paths
	node   *Node
	log    *wal.Reader
	old    *wal.Recovery
	engine env.Engine
	// newest is the highest version in the node's engine.
	newest uint64
	// batch holds the initial records of the new log.
	batch *wal.Batch
}

// readOld opens the old directory, and checks that it belongs to the plan.
func (c *conversion) readOld() error {
	owner, err := datadir.ReadIdentity(c.at.FS, c.at.From)
	if err != nil {
		return err
	}
	if owner.ClusterName != c.plan.From || owner.Sharded != c.plan.Sharded {
		return refused("use a plan that was made from this cluster's nodes", "%s belongs to cluster %q, the plan is for cluster %q", c.at.From, owner.ClusterName, c.plan.From)
	}
	i := slices.IndexFunc(c.plan.Nodes, func(x Node) bool { return x.ID == uint64(owner.Node) })
	if i < 0 {
		next := "inspect it, and make a new plan with all nodes that are left; or start it with an empty directory, a new --id and --join"
		if !c.plan.Sharded {
			next = "start it with an empty directory and --join, then add it with `holdfast cluster add`"
		}
		return refused(next, "the plan does not use the data of node %d", owner.Node)
	}
	c.node = &c.plan.Nodes[i]
	c.log, c.old, err = wal.OpenReader(c.at.FS, c.at.FS.PathJoin(c.at.From, datadir.WALDir))
	if err == nil && c.old.Store != c.node.OldStore {
		return changed("it has a different log")
	}
	return err
}

func changed(format string, args ...any) error {
	return refused("inspect all nodes again, and make a new plan", "%w: "+format, append([]any{ErrChanged}, args...)...)
}

// checkDone returns ErrDone if this plan has made the new directory before.
func (c *conversion) checkDone() error {
	files := c.at.FS
	owner, err := datadir.ReadIdentity(files, c.at.To)
	if err != nil || owner.ClusterName != c.plan.Cluster || uint64(owner.Node) != c.node.ID {
		return nil // openTarget checks what else is there
	}
	_, made, err := wal.OpenReader(files, files.PathJoin(c.at.To, datadir.WALDir))
	if err != nil || made.Store != c.node.Store {
		return refused("if an earlier `holdfast recover apply` made it, start the node with it; otherwise "+nameAnother,
			"%s exists, and already is the data directory of node %d of cluster %q", c.at.To, owner.Node, owner.ClusterName)
	}
	return cmp.Or(files.RemoveAll(files.PathJoin(c.at.To, partialInside)), ErrDone)
}

// build makes the directory under its temporary name.
func (c *conversion) build(ctx context.Context, dir string) (err error) {
	files := c.at.FS
	d, err := datadir.Open(datadir.Options{FS: files, Path: dir, Create: true, Identity: datadir.Identity{
		Cluster: c.at.ClusterID, ClusterName: c.plan.Cluster, Node: env.NodeID(c.node.ID), Sharded: c.plan.Sharded, Level: c.plan.Level,
	}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	if closed, err := datadir.WasSecure(files, c.at.From); err != nil {
		return err
	} else if closed {
		if err := datadir.SetSecure(files, dir, true); err != nil {
			return err
		}
	}
	if err := storage.CopyPebble(files.PathJoin(c.at.From, datadir.EngineDir), d.EnginePath(), files); err != nil {
		return err
	}
	if err := c.fillEngine(ctx, d.EnginePath()); err != nil {
		return err
	}
	log, _, err := wal.Open(wal.Options{FS: files, Dir: d.WALPath(), Cluster: c.at.ClusterID, Node: env.NodeID(c.node.ID), Store: c.node.Store})
	if err != nil {
		return err
	}
	if err := errors.Join(log.Commit(c.batch), log.Close()); err != nil {
		return err
	}
	return d.MarkReady()
}

// fillEngine brings the copy of the engine to the state that the new log begins with.
func (c *conversion) fillEngine(ctx context.Context, dir string) (err error) {
	engine, err := storage.OpenPebble(dir, c.at.FS, storage.PebbleOptions{OnFailure: func(error) {}}) // calls return it, too
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, engine.Close()) }()
	c.engine, c.batch = engine, wal.NewBatch()
	var kept, empty []*Group
	for i := range c.plan.Groups {
		switch g := &c.plan.Groups[i]; {
		case g.Node != c.node.ID:
		case g.Empty():
			empty = append(empty, g)
		default:
			kept = append(kept, g)
		}
	}
	if err := c.findNewest(); err != nil {
		return err
	}
	if err := c.dropOthers(kept); err != nil {
		return err
	}
	for _, g := range kept {
		if err := c.keep(ctx, g); err != nil {
			return err
		}
	}
	for _, g := range empty {
		if err := c.beginEmpty(g); err != nil {
			return err
		}
	}
	if c.plan.Metadata == c.node.ID {
		if err := c.beginMetadata(); err != nil {
			return err
		}
	}
	return engine.Flush()
}

// dropOthers deletes all groups except the kept ones, and replaces the node's copy of the partition
// table.
func (c *conversion) dropOthers(kept []*Group) error {
	b := c.engine.NewBatch()
	from, _ := machine.Span(0)
	for _, g := range kept {
		lo, hi := machine.Span(raft.GroupID(g.Group))
		b.DeleteRange(from, lo)
		from = hi
	}
	end, _ := machine.Span(1<<64 - 1)
	b.DeleteRange(from, end)
	if c.plan.Sharded {
		control.WriteTable(b, &c.table)
	}
	return c.engine.Apply(b)
}

// keep applies the group's remaining log entries, and makes its replica the only voter.
func (c *conversion) keep(ctx context.Context, g *Group) error {
	id := raft.GroupID(g.Group)
	i := slices.IndexFunc(c.old.Groups, func(s wal.GroupState) bool { return s.Group == id })
	if i < 0 {
		return changed("partition %d is gone", id)
	}
	old := &c.old.Groups[i]
	m, err := machine.Open(id, old.Replica, c.engine, machine.DefaultLimits())
	if err != nil {
		return err
	}
	applied, term := m.Applied()
	installed, _ := m.Installed()
	end := endOf(&old.Restored, applied, term, installed)
	if end.Index != g.Index || end.Term != g.Term {
		return changed("the log of partition %d ends with entry %d of term %d, not %d of term %d", id, end.Index, end.Term, g.Index, g.Term)
	}
	var results []machine.Result
	err = eachEntry(c.log, id, applied, end.Index, func(entries []raft.Entry) (err error) {
		for ; len(entries) > 0 && err == nil; entries = entries[len(results):] {
			results, err = m.ApplyUpTo(maxResultBytes, entries, results[:0])
			err = cmp.Or(err, ctx.Err())
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := c.adopt(m); err != nil {
		return err
	}
	config, err := confchange.Decode(end.Config)
	if err != nil {
		return fmt.Errorf("partition %d: the configuration at entry %d: %w", id, end.Index, err)
	}
	self, _ := config.Member(uint64(old.Replica))
	c.begin(id, old.Replica, old.Restored.HardState.Term, end, confchange.Config{
		Generation: max(config.Generation, old.Replica.Generation()), Epoch: g.Epoch, Members: []confchange.Member{{Priority: self.Priority}},
	})
	return nil
}

// adopt makes a partition part of the new cluster, and moves its versions and revisions above those
// of the old cluster (RECO-7).
func (c *conversion) adopt(m *machine.Machine) error {
	if err := m.SetCluster(c.plan.ID, c.plan.Level); err != nil {
		return err
	}
	// As in a restore, the floor also serves as the time for revisions.
	floor := min(versions.Floor(max(c.newest, m.Newest()), c.at.Now), machine.MaxRestoreBase)
	if err := m.RaiseVersions(floor); err != nil {
		return err
	}
	return m.RaiseRevisions(floor)
}

// findNewest finds the highest version in any of the node's replicas. It is all that is known about
// the versions of a partition that lost all its replicas.
func (c *conversion) findNewest() error {
	for i := range c.old.Groups {
		g := &c.old.Groups[i]
		if g.Destroyed() {
			continue
		}
		m, err := machine.Open(g.Group, g.Replica, c.engine, machine.DefaultLimits())
		if err != nil {
			return err
		}
		c.newest = max(c.newest, m.Newest())
	}
	return nil
}

// beginEmpty starts a partition that lost all its replicas.
func (c *conversion) beginEmpty(g *Group) error {
	m, err := c.create(raft.GroupID(g.Group), g.Epoch, nil)
	if err != nil {
		return err
	}
	return c.adopt(m)
}

// beginMetadata writes the records of the new cluster.
func (c *conversion) beginMetadata() error {
	var commands []machine.Command
	for _, txn := range c.table.Rewrite() {
		commands = append(commands, machine.Command{Kind: machine.CmdApply, Ops: txn.MachineOps()})
	}
	m, err := c.create(placement.MetaGroup, 1, commands)
	if err != nil {
		return err
	}
	return m.SetCluster(c.plan.ID, c.plan.Level)
}

// create makes the first replica of a group, with the state that results from the commands.
func (c *conversion) create(g raft.GroupID, epoch uint64, commands []machine.Command) (*machine.Machine, error) {
	id := raft.MakeReplicaID(c.node.ID, 0)
	m, err := machine.Open(g, id, c.engine, machine.DefaultLimits())
	if err != nil {
		return nil, err
	}
	// Entry 1 is the configuration, as in each group.
	const term = 1
	entries := []raft.Entry{{Index: 1, Term: term, Kind: raft.EntryConfig}}
	for i := range commands {
		entries = append(entries, raft.Entry{Index: uint64(len(entries)) + 1, Term: term, Data: machine.AppendCommand(nil, &commands[i])})
	}
	results, err := m.Apply(entries, nil)
	if err != nil {
		return nil, err
	}
	for _, r := range results {
		if r.Status != machine.StatusOK {
			return nil, fmt.Errorf("the records of the new cluster were rejected: status %d", r.Status)
		}
	}
	c.begin(g, id, term, raft.Mark{Index: uint64(len(entries)), Term: term}, confchange.Config{Epoch: epoch, Members: make([]confchange.Member, 1)})
	return m, nil
}

// begin starts the log of a group after its state, whose last entry is end. This node's
// replica is the only member of the configuration; the leader adds its address.
func (c *conversion) begin(g raft.GroupID, id raft.ReplicaID, term uint64, end raft.Mark, config confchange.Config) {
	self := &config.Members[0]
	self.ID, self.Voter, self.Store = uint64(id), true, c.node.Store
	end.Config = config.Append(nil)
	c.batch.Add(g, id, &raft.Persist{State: raft.HardState{Term: max(term, end.Term), Commit: end.Index}, Mark: end})
}

// maxResultBytes bounds the results that are in memory while a log is applied.
const maxResultBytes = 4 << 20
