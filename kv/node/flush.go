package node

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/wal"
)

// maxIdleIntervals is how much of the log an idle group may pin, in multiples of CompactBytes.
// Until then it keeps its last entries, which spares a returning follower a snapshot.
const maxIdleIntervals = 4

// sharedFlush flushes the engine on behalf of all groups in a sharded cluster, so that the log can
// be compacted. The groups share the engine and the log, and an idle group must not pin old log
// segments for the sake of a few bytes. After each flush, every group releases the entries that the
// previous flush made durable. sharedFlush is also the job that flushes.
type sharedFlush struct {
	host   env.Executor
	engine env.Engine
	log    *wal.Log
	groups *groups
	// threshold is the number of applied bytes that triggers a flush, or 0 if none does.
	threshold int
	// trim asks for a flush after which even idle groups release the old segments of the log.
	trim bool

	// unflushed is the number of bytes that all groups have applied since the last flush began.
	unflushed int
	running   bool
	points    []flushPoint
	err       error
}

type flushPoint struct {
	replica *replica.Replica
	point   replica.FlushPoint
}

func newSharedFlush(cfg *Config, deps *Deps, groups *groups) sharedFlush {
	f := sharedFlush{host: deps.Host, engine: deps.Engine, log: deps.Log, groups: groups}
	if cfg.sharded() {
		f.threshold = cfg.CompactBytes
	}
	return f
}

// note counts the bytes that a group has applied since its last turn.
func (f *sharedFlush) note(g *group) {
	if g.replica != nil {
		applied := g.replica.Compactor().AppliedBytes()
		f.unflushed += max(applied-g.countedBytes, 0)
		g.countedBytes = applied
	}
}

// start begins a flush if enough has been applied since the last one, or if trim is set.
func (f *sharedFlush) start() {
	if f.running || !f.trim && (f.threshold == 0 || f.unflushed < f.threshold) {
		return
	}
	f.running, f.unflushed = true, 0
	for r := range f.groups.All() {
		pinned := f.log.PinnedBytes(r.Group())
		pinsTooMuch := pinned/maxIdleIntervals > int64(f.threshold) || f.trim && pinned > 0
		if p, needed := r.Compactor().BeginFlush(pinsTooMuch); needed {
			f.points = append(f.points, flushPoint{r, p})
		}
	}
	f.trim = false
	f.host.Submit(env.LaneFlush, f)
}

// Run implements env.Job.
func (f *sharedFlush) Run() { f.err = f.engine.Flush() }

// Done implements env.Job.
func (f *sharedFlush) Done() {
	f.running = false
	for _, p := range f.points {
		f.groups.Use(p.replica).Compactor().EndFlush(p.point, f.err)
	}
	clear(f.points)
	f.points = f.points[:0]
}
