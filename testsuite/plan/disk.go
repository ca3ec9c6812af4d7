package plan

import (
	"errors"
	"math/rand/v2"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
)

// The directories of a node's files.
const (
	logFiles    = "data/wal/"
	engineFiles = "data/engine/"
)

// When a fault of a disk ends, the node is restarted if it is down or has stopped serving.

// FailDisk makes one sync of the log fail; the node stops serving.
var FailDisk = FaultKind{&kind{
	Name: "fail-disk", Class: ClassDisk, story: "The next sync of the log of node {target} fails; the node restarts after {for}.",
	Begin: func(a *ActiveFault) { a.inject(a.Process.Disk().FailNextSync(logFiles)) },
}}

// FailWrite makes one write to the log fail, or if Param is 1 to the engine's files; the node stops
// serving.
var FailWrite = FaultKind{&kind{
	Name: "fail-write", Class: ClassDisk, story: "The next write of node {target} fails; the node restarts after {for}.",
	draw: func(p *Plan, s *rand.Rand, f *Fault) {
		f.Param = s.Int64N(2)
		if p.Settings.FlushEvery > 5 {
			f.Param = 0 // the engine writes too seldom
		}
	},
	Begin: func(a *ActiveFault) {
		match := logFiles
		if a.Param == 1 {
			match = engineFiles
		}
		a.inject(a.Process.Disk().FailNextWrite(match))
	},
}}

// FullDisk fills the disk until the fault ends; a node that needs space stops serving. If Param has
// bit 0, overwriting needs space too, as in copy-on-write file systems; if it has bit 1, the node
// is killed and tries to start meanwhile.
var FullDisk = FaultKind{&kind{
	Name: "full-disk", Class: ClassDisk, story: "The disk of node {target} is full for {for}.",
	draw: func(_ *Plan, s *rand.Rand, f *Fault) {
		f.Param = Pick[int64](s, 0, 1, 1)
		// Segments are preallocated, so it takes a while until space is needed.
		f.For = Between(s, 300*time.Millisecond, 6*time.Second)
		if f.For%3 == 0 {
			f.Param |= 2
		}
	},
	Begin: func(a *ActiveFault) {
		disk, before := a.Process.Disk(), a.Process.Disk().Own().NoSpace
		disk.SetCapacity(max(disk.Used(), 1))
		failed, eject := func() uint64 { return 0 }, func() {}
		if a.Param&1 != 0 {
			a.inject(disk.Inject(netsim.Fault{Ops: netsim.OpWrite, Err: syscall.ENOSPC, Partial: true}))
			failed, eject = a.Effects, a.End
		}
		a.Effects = func() uint64 { return disk.Own().NoSpace - before + failed() }
		a.End = func() {
			disk.SetCapacity(0)
			eject()
		}
		if a.Param&2 != 0 {
			a.restart()
		}
	},
}}

// BitRot flips one durable bit of the log, or if Param has bit 0, of the engine's files. The node
// is killed before, and restarted after For; if Param has bit 1, it runs meanwhile and restarts
// after For. The newest write of the log is spared, since its damage looks like a torn write.
var BitRot = FaultKind{&kind{
	Name: "bit-rot", Class: ClassDisk, Loses: true, story: "A bit on the disk of node {target} is flipped; the node restarts within {for}.",
	draw: func(p *Plan, s *rand.Rand, f *Fault) {
		f.Param = s.Int64N(4)
		if p.Settings.FlushEvery > 30 && !p.compacts() {
			f.Param &^= 1 // the engine has no files
		}
		if f.Param == 0 && f.For%2 == 0 {
			f.Kind, f.Param = LoseFile, int64(f.For/2%2)
		}
	},
	Begin: func(a *ActiveFault) {
		if a.Param&2 == 0 {
			a.kill()
		}
		match, old := logFiles, true
		if a.Param&1 != 0 {
			match, old = engineFiles, false
		}
		draw := netsim.Derive(a.Plan.Seed, "bit-rot", uint64(a.At), uint64(a.Target))
		if _, _, _, ok := a.Process.Disk().Rot(match, draw, old); ok {
			a.Seen++
		}
		a.End = func() {
			if a.Seen > 0 && a.Param&2 != 0 {
				a.kill()
			}
		}
	},
}}

// LoseFile deletes the newest file of the log, or if Param is 1 truncates it, while the node is
// down for For. It is drawn instead of some BitRot.
var LoseFile = FaultKind{&kind{
	Name: "lose-file", Class: ClassDisk, Loses: true,
	story: "{node} is killed and loses the newest file of its log, or its end; it restarts after {for}.",
	Begin: func(a *ActiveFault) {
		a.kill()
		if a.Process.Disk().LoseNewest(logFiles, a.Param == 1) {
			a.Seen++
		}
	},
}}

// Misdirect makes one write to the log land Param bytes off (netsim.Misdirection, Late); the node
// is killed and restarted after For, to find it.
var Misdirect = FaultKind{&kind{
	Name: "misdirect", Class: ClassDisk, Loses: true,
	story: "A log write of node {target} lands {param} bytes from its place; the node restarts after {for}.",
	draw: func(_ *Plan, s *rand.Rand, f *Fault) {
		f.Param = Pick[int64](s, -1, 1) * Pick[int64](s, 32, 512, 4096)
	},
	check: func(f *Fault) error {
		if f.Param == 0 {
			return errors.New("needs a distance in bytes")
		}
		return nil
	},
	Begin: func(a *ActiveFault) {
		disk := a.Process.Disk()
		m := disk.Misdirect(netsim.Misdirection{Match: logFiles, Delta: a.Param, Late: true})
		a.Effects = func() uint64 { return uint64(m.Hits) }
		a.End = func() {
			disk.Redirect(m)
			if m.Hits > 0 {
				a.kill()
			}
		}
	},
}}

// FailRead makes all reads of the log fail; if Param is 1, the node is killed and tries to start
// meanwhile. A node may consider an unreadable log damaged.
var FailRead = FaultKind{&kind{
	Name: "fail-read", Class: ClassDisk, Loses: true, story: "The log of node {target} cannot be read for {for}.",
	draw: func(_ *Plan, s *rand.Rand, f *Fault) { f.Param = Pick[int64](s, 0, 1, 1) },
	Begin: func(a *ActiveFault) {
		a.inject(a.Process.Disk().FailReads(logFiles))
		if a.Param == 1 {
			a.restart()
		}
	},
}}

// Wipe deletes the disk; the node rejoins with an empty one after For.
var Wipe = FaultKind{&kind{
	Name: "wipe", Class: ClassDisk, Loses: true, story: "{node} loses its whole disk, and rejoins after {for}.",
	Begin: func(a *ActiveFault) {
		if a.Process.Disk().Used() > 0 {
			a.Seen++
		}
		a.Wipe(a.Target)
	},
}}

// SwapDisks starts the target and another node on each other's disk, which both must refuse. They
// are down, with their own disks, until it ends.
var SwapDisks = FaultKind{&kind{
	Name: "swap-disks", Class: ClassProcess, nodes: 2,
	story: "{node} and another one start on each other's disk; they restart on their own after {for}.",
	Begin: func(a *ActiveFault) {
		second := a.Target%a.Plan.Nodes + 1
		other := a.Node(second)
		a.kill()
		if other.Alive() {
			other.Crash(netsim.ProcessKill)
		}
		a.Process.Disk().Swap(other.Disk())
		if a.Process.Start() != nil && other.Start() != nil { // else the oracles see what comes of it
			a.Seen++
			a.Process.Disk().Swap(other.Disk())
		}
		a.End = func() {
			a.Revive(a.Target)
			a.Revive(second)
		}
	},
}}

// inject makes the disk fail until the end, and counts the errors.
func (a *ActiveFault) inject(fault *netsim.Fault) {
	a.Effects = func() uint64 { return uint64(fault.Hits) }
	a.End = func() { a.Process.Disk().Eject(fault) }
}

// kill ends the process, which does not count as an effect.
func (a *ActiveFault) kill() {
	if a.Process.Alive() {
		a.Process.Crash(netsim.ProcessKill)
	}
}

// restart kills a node that runs and tries to start it.
func (a *ActiveFault) restart() {
	if a.Process.Alive() {
		a.Process.Crash(netsim.ProcessKill)
		_ = a.Process.Start() // World.OnBoot checks the outcome
	}
}
