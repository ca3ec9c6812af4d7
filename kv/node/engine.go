package node

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// tableStore keeps a copy of the table in the engine, so that a restarted node can route requests
// and find the cluster. Nothing depends on how old the copy is.
type tableStore struct {
	node *Node
	// writing is the table that is being written, next the following one; flush says that its nodes
	// or users have changed, so that it must be durable at once.
	writing, next []byte
	flush         bool
	err           error
}

// tableKey is the key of the table in the engine: group 0, which does not exist, and a kind.
func tableKey() []byte { return append(binary.BigEndian.AppendUint64(nil, 0), 1) }

// save writes the table.
func (s *tableStore) save(encoded []byte, flush bool) {
	s.next = encoded
	s.flush = s.flush || flush
	s.start()
}

func (s *tableStore) start() {
	if s.writing != nil || s.next == nil {
		return
	}
	s.writing, s.next = s.next, nil
	s.node.host.Submit(env.LaneSnapshot, &tableWrite{tableStore: s, table: s.writing, flush: s.flush})
	s.flush = false
}

// tableWrite writes one table.
type tableWrite struct {
	*tableStore
	table []byte
	flush bool
}

// Run implements env.Job.
func (w *tableWrite) Run() {
	engine := w.node.deps.Engine
	b := engine.NewBatch()
	b.Set(tableKey(), w.table)
	if w.err = engine.Apply(b); w.err == nil && w.flush {
		w.err = engine.Flush()
	}
}

// Done implements env.Job.
func (w *tableWrite) Done() {
	s := w.tableStore
	s.writing = nil
	if s.err != nil {
		s.node.Fail(fmt.Errorf("storing the partition table: %w; the node stops serving", s.err))
		return
	}
	s.start()
}

// VerifyTable checks the stored table of a stopped node and returns its version, 0 without one. A
// damaged table does not prevent a start: the node gets another one.
func VerifyTable(engine env.Reader) (version uint64, err error) {
	lo, hi := machine.Span(0)
	scanned := engine.Scan(lo, hi, func(key, value []byte) bool {
		var t placement.State
		if t, err = placement.DecodeTable(value); !bytes.Equal(key, tableKey()) {
			err = fmt.Errorf("unknown record with key % x", key)
		}
		version = t.Version
		return err == nil
	})
	return version, errors.Join(err, scanned)
}

// ReadTable returns the table that a node stored in its engine, nil if there is none or it cannot
// be used.
func ReadTable(engine env.Reader) (*placement.State, error) {
	encoded, found, err := engine.Get(tableKey())
	if err != nil {
		return nil, fmt.Errorf("reading the partition table: %w", err)
	}
	if !found {
		return nil, nil
	}
	t, err := placement.DecodeTable(encoded)
	if err != nil {
		return nil, nil // from a newer program, or damaged: the driver sends another one
	}
	return &t, nil
}

// WriteTable stores a table in the engine of a stopped node.
func WriteTable(b env.Batch, t *placement.State) { b.Set(tableKey(), placement.AppendTable(nil, t)) }

// sharedFlush flushes the engine for all groups of a node with partitions, so that the log can be
// truncated. Engine and log are shared: an idle group must not keep old segments for a few bytes.
// After each flush every group releases what the previous flush made durable.
type sharedFlush struct {
	node *Node
	// applied is the number of bytes that all groups have applied, began its value when the last
	// flush began.
	applied, began int
	running        bool
	points         []flushPoint
	err            error
}

type flushPoint struct {
	replica *replica.Replica
	point   replica.FlushPoint
}

// note counts what a group has applied since the last call.
func (f *sharedFlush) note(g *group) {
	if g.replica != nil {
		taken := g.replica.AppliedBytes()
		f.applied += max(taken-g.counted, 0)
		g.counted = taken
	}
}

// start begins a flush when enough has been applied since the last one.
func (f *sharedFlush) start() {
	n := f.node
	if !n.cfg.sharded() || n.cfg.CompactBytes <= 0 || f.running || f.applied-f.began < n.cfg.CompactBytes {
		return
	}
	f.running, f.began = true, f.applied
	for r := range n.Replicas() {
		if p, needed := r.BeginFlush(); needed {
			f.points = append(f.points, flushPoint{r, p})
		}
	}
	n.host.Submit(env.LaneSnapshot, f)
}

// Run implements env.Job.
func (f *sharedFlush) Run() { f.err = f.node.deps.Engine.Flush() }

// Done implements env.Job.
func (f *sharedFlush) Done() {
	f.running = false
	for _, p := range f.points {
		f.node.use(p.replica).EndFlush(p.point, f.err)
	}
	clear(f.points)
	f.points = f.points[:0]
}

// sizesEvery is the number of reports between two measurements of the groups' sizes.
const sizesEvery = 10

// sizeJob measures the sizes of the groups in the engine, for progress reports.
type sizeJob struct {
	node   *Node
	engine env.Sizer
	groups []raft.GroupID
	sizes  []uint64
}

// measure starts a measurement when it is due, if the engine can estimate sizes.
func (a *agent) measure() {
	engine, ok := a.node.deps.Engine.(env.Sizer)
	if a.reports++; !ok || a.measuring || a.reports%sizesEvery != 1 {
		return
	}
	a.measuring = true
	j := &sizeJob{node: a.node, engine: engine}
	for r := range a.node.Replicas() {
		j.groups = append(j.groups, r.Group())
	}
	a.node.host.Submit(env.LaneSnapshot, j)
}

// Run implements env.Job. After an error the sizes stay unknown; other reads report a failed
// engine.
func (j *sizeJob) Run() {
	for _, g := range j.groups {
		lo, hi := machine.Span(g)
		size, err := j.engine.Size(lo, hi)
		if err != nil {
			return
		}
		j.sizes = append(j.sizes, size)
	}
}

// Done implements env.Job.
func (j *sizeJob) Done() {
	j.node.agent.measuring = false
	for i, size := range j.sizes {
		j.node.groups.get(j.groups[i]).bytes = size
	}
}
