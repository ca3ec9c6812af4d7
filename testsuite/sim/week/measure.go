package week

import (
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// Figures are the sizes of one node.
type Figures struct {
	// Memory is the whole node's footprint with its engine, Log that of the log's in-memory index.
	Memory, Log uint64
	// Cache and Uncommitted are the core's (raft.Status); Entries are those that the log holds, on
	// disk or not, and Terms the runs of terms among them.
	Cache, Uncommitted, Entries, Terms uint64
	Sessions                           uint64
	// WALBytes and EngineBytes are on the disk.
	WALBytes, EngineBytes uint64
}

// Columns name the figures in the order of Values.
var Columns = []string{"memory", "log index", "cache", "uncommitted", "entries", "terms", "sessions", "wal bytes", "engine bytes"}

// Values are the figures in the order of Columns.
func (f *Figures) Values() []uint64 {
	return []uint64{f.Memory, f.Log, f.Cache, f.Uncommitted, f.Entries, f.Terms, f.Sessions, f.WALBytes, f.EngineBytes}
}

// Third summarizes a third of a run.
type Third struct {
	// Greatest are the maxima over all nodes, Sums the sums of all measurements.
	Greatest, Sums []uint64
	// Looks is the number of measurements per node.
	Looks uint64
}

// Mean is the average of a figure.
func (t *Third) Mean(column int) float64 { return float64(t.Sums[column]) / float64(max(t.Looks, 1)) }

func (t *Third) add(f *Figures) {
	t.Looks++
	for i, v := range f.Values() {
		t.Greatest[i] = max(t.Greatest[i], v)
		t.Sums[i] += v
	}
}

// Result is a measured run.
type Result struct {
	Run    *sim.Result
	Thirds [3]Third
}

// Measure executes a plan and measures all nodes at an interval.
func Measure(p *plan.Plan, every time.Duration) *Result {
	r := new(Result)
	for i := range r.Thirds {
		r.Thirds[i].Greatest, r.Thirds[i].Sums = make([]uint64, len(Columns)), make([]uint64, len(Columns))
	}
	r.Run = sim.Execute(p, sim.Options{LookEvery: every, Look: func(now time.Duration, c *cluster.Cluster) {
		third := &r.Thirds[min(2, 3*now/p.HealAt)]
		for m := range c.Running {
			third.add(look(c, m))
		}
	}})
	return r
}

// look measures one node.
func look(c *cluster.Cluster, m *cluster.Member) *Figures {
	f := &Figures{Memory: Footprint(m.Node), Log: Footprint(m.Log())}
	for _, file := range c.Process(m.Number).Disk().Files() {
		switch {
		case strings.Contains(file.Path, "/wal/"):
			f.WALBytes += uint64(file.Size)
		case strings.Contains(file.Path, "/engine/"):
			f.EngineBytes += uint64(file.Size)
		}
	}
	rep := m.Replica(node.TheGroup)
	if rep == nil {
		return f
	}
	core := rep.Raft()
	st := core.Status()
	f.Cache, f.Uncommitted, f.Sessions = uint64(st.CacheBytes), uint64(st.UncommittedBytes), uint64(rep.Sessions())
	f.Entries = st.LastIndex - st.SnapIndex
	last := uint64(0)
	for i := core.FirstIndex(); i <= st.LastIndex; i++ {
		if term, _ := core.TermAt(i); term != last {
			last = term
			f.Terms++
		}
	}
	return f
}
