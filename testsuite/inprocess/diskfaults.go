package inprocess

import (
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// The directories of the log and the engine.
const (
	logDir    = DataDir + "/wal"
	engineDir = DataDir + "/engine"
)

func inLog(name string) bool    { return strings.HasPrefix(name, logDir) }
func inEngine(name string) bool { return strings.HasPrefix(name, engineDir) }
func isTable(name string) bool  { return strings.HasSuffix(name, ".sst") }

// mayBlock reports whether operations on a file may sleep or fail. Pebble accesses all files but
// its tables with its mutex held, and never releases that mutex after an error.
func mayBlock(name string) bool { return isTable(name) || !inEngine(name) }

const (
	writes  = memfs.OpWrite | memfs.OpAppend
	changed = writes | memfs.OpCreate | memfs.OpSync | memfs.OpSyncDir | memfs.OpRename | memfs.OpRemove
)

// syncLatency returns the hook that makes syncs take the plan's time.
func syncLatency(d *plan.Disk) memfs.Hook {
	return func(op memfs.Op, name string) error {
		if op&(memfs.OpSync|memfs.OpSyncDir) != 0 && (inLog(name) || isTable(name)) {
			latency := d.FsyncBase + UpTo(d.FsyncJitter)
			if rand.Float64() < d.StallChance {
				latency += UpTo(d.StallMax)
			}
			time.Sleep(latency)
		}
		return nil
	}
}

// diskFaults make disks fail, damage them, or cut the power at a disk operation.
var diskFaults = map[plan.FaultKind]func(*fault){
	plan.FailDisk: func(f *fault) { f.fail(memfs.OpSync, inLog, syscall.EIO, once, false) },
	plan.FailWrite: func(f *fault) {
		f.fail(writes, []func(string) bool{inLog, isTable}[f.Param&1], syscall.EIO, once, false)
	},
	plan.FailRead: func(f *fault) { f.fail(memfs.OpRead, inLog, syscall.EIO, always, f.Param == 1) },
	plan.FullDisk: func(f *fault) {
		f.fail([]memfs.Op{memfs.OpAppend, writes}[f.Param&1], mayBlock, syscall.ENOSPC, always, f.Param&2 != 0)
	},
	plan.BitRot: bitRot,
	plan.LoseFile: func(f *fault) {
		f.damage(true, func() string { return f.node.Disk.LoseNewest(logDir, f.Param == 1) })
		f.downtime(false)
	},
	plan.Wipe: func(f *fault) { f.downtime(f.node.Wipe()) },
	plan.Fuse: func(f *fault) {
		f.fuse(func(op memfs.Op, _ string) bool { return op&changed != 0 }, f.Param)
	},
	plan.FuseFile: fuseFile,
}

// How often a disk fails.
const (
	once   = true
	always = false
)

// failureLatency is how long a failing operation takes. Pebble retries a failed flush at once, so
// without it virtual time would stand still.
const failureLatency = 5 * time.Millisecond

// fail makes operations fail until the fault is over, and then restarts the node if it has failed.
// With restart, the node is also killed and tries to start meanwhile.
func (f *fault) fail(ops memfs.Op, match func(string) bool, err error, onlyOnce, restart bool) {
	n := f.node
	remove := n.Disk.AddHook(func(op memfs.Op, name string) error {
		p := n.Process()
		if op&ops == 0 || !match(name) || p == nil || f.AddEffects(1) > 1 && onlyOnce {
			return nil
		}
		p.diskFailed.Store(true)
		if f.Kind.Loses {
			n.markDamaged()
		}
		if op != memfs.OpRead {
			time.Sleep(failureLatency)
		}
		return err
	})
	if restart && n.Kill() {
		f.revive(n)
	}
	f.Wait()
	remove()
	f.revive(n)
}

func (n *Node) markDamaged() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.damaged = true
}

// damage changes the durable data of the target, which is killed first if down is set. do returns
// the name of the file that it has damaged, or "".
func (f *fault) damage(down bool, do func() string) {
	n := f.node
	n.mu.Lock()
	defer n.mu.Unlock()
	if down {
		n.crashLocked(n.process, "killed", false)
	}
	if name := do(); name != "" {
		n.damaged = true
		f.Hit(true)
		f.Logf("%v: %s is damaged", n, name)
	}
}

func bitRot(f *fault) {
	running := f.Param&2 != 0
	unreadable := netsim.Derive(f.Plan.Seed, "inprocess/unreadable", uint64(f.At))%2 == 0
	f.damage(!running, func() string { return f.node.spoil(f.Param&1 != 0, unreadable) })
	f.Wait()
	if running && f.Effects() > 0 {
		f.node.Kill()
	}
	f.revive(f.node)
}

// spoil flips a bit of the engine's tables or of the log, or makes it unreadable. It returns the
// name of the file, or "" if there is none.
func (n *Node) spoil(engine, unreadable bool) string {
	spoil := n.Disk.FlipBit
	if unreadable {
		spoil = n.Disk.BadSector
	}
	if engine {
		return spoil(engineDir, isTable, false)
	}
	return spoil(logDir, inLog, true)
}

// Damage is like the fault bit-rot on a running node, but regardless of the other nodes. It returns
// the name of the damaged file, or "".
func (n *Node) Damage(engine, unreadable bool) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	name := n.spoil(engine, unreadable)
	n.damaged = n.damaged || name != ""
	return name
}

// fuse cuts the power just before the count-th operation that counts.
func (f *fault) fuse(counts func(memfs.Op, string) bool, count int64) {
	var seen atomic.Int64
	remove := f.node.Disk.AddHook(func(op memfs.Op, name string) error {
		if counts(op, name) && seen.Add(1) == count {
			f.Logf("%v loses power at an operation on %s", f.node, name)
			f.Hit(f.node.PowerLoss())
		}
		return nil
	})
	f.Wait()
	remove()
	f.revive(f.node)
}

// fuseFile cuts the power at a deletion or rename, or at the operation after it. In the second half
// of the fault, any operation will do.
func fuseFile(f *fault) {
	match, late := []func(string) bool{inLog, inEngine}[f.Param&1], f.Now()+f.For/2
	var seen atomic.Int64
	f.fuse(func(op memfs.Op, name string) bool {
		before := seen.Load()
		if op&(memfs.OpRename|memfs.OpRemove) != 0 && match(name) {
			seen.Add(1)
		}
		if f.Param&2 == 0 {
			before = seen.Load()
		}
		return op&changed != 0 && (before > f.Param/4 || f.Now() >= late)
	}, 1)
}

// IsDamaged reports whether the disk has lost durable data.
func (n *Node) IsDamaged() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.damaged
}
