package plan

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
)

// Kill kills the process and restarts it after For.
var Kill = FaultKind{&kind{
	Name: "kill", Class: ClassProcess, story: "{node} is killed, and restarts after {for}.",
	Begin: crash(netsim.ProcessKill),
}}

// PowerLoss is a Kill that also loses all or some unsynced disk writes.
var PowerLoss = FaultKind{&kind{
	Name: "power-loss", Class: ClassProcess,
	story: "{node} loses power, and perhaps what it did not sync; it restarts after {for}.",
	Begin: crash(netsim.PowerLoss),
}}

// Fuse cuts the power within the next Param disk operations.
var Fuse = FaultKind{&kind{
	Name: "fuse", Class: ClassProcess,
	story: "{node} loses power within its next {param} disk operations, and restarts after {for}.",
	draw: func(_ *Plan, s *rand.Rand, f *Fault) {
		f.Param = 1 + s.Int64N(30)
		f.For += 300 * time.Millisecond // to blow
		if f.For%3 == 0 {
			f.Kind, f.For = FuseFile, f.For+2*time.Second
		}
	},
	Begin: func(a *ActiveFault) { a.fuse(func(d *netsim.Disk) { d.CrashAfterOps(int(a.Param)) }) },
}}

// FuseFile cuts the power when a file is deleted or renamed, which is rare: one of the log, or if
// Param has bit 0 one of the engine. If Param has bit 1, that is done and the next disk operation
// is not. Param/4 such operations come before. If there are too few until half of the time is over,
// any disk operation will do. It is drawn instead of some Fuse.
var FuseFile = FaultKind{&kind{
	Name: "fuse-file", Class: ClassProcess,
	story: "{node} loses power when it deletes or renames a file, and restarts after {for}.",
	check: func(f *Fault) error {
		if f.Param < 0 {
			return errors.New("needs a parameter that is not negative")
		}
		return nil
	},
	Begin: func(a *ActiveFault) {
		f := netsim.Fuse{Ops: netsim.OpRename | netsim.OpRemove, Match: logFiles, Pass: int(a.Param / 4), After: a.Param&2 != 0}
		if a.Param&1 != 0 {
			f.Match = engineFiles
		}
		a.fuse(func(d *netsim.Disk) { d.CrashAt(f) })
		a.after(a.For/2, func() {
			if a.Process.Disk().FuseArmed() {
				a.Process.Disk().CrashAfterOps(0)
			}
		})
	},
}}

// Blackout is a power loss of all nodes; they restart one by one within For, in an order drawn from
// Param, or all at its end if Param is 0.
var Blackout = FaultKind{&kind{
	Name: "blackout", Class: ClassProcess, Aim: AtNobody,
	story: "All nodes lose power. They have all restarted after {for}.",
	draw:  func(_ *Plan, s *rand.Rand, f *Fault) { f.Param = 1 + s.Int64N(1000) },
	Begin: func(a *ActiveFault) {
		var order []int
		for number := 1; number <= a.Plan.Machines(); number++ {
			a.crash(a.Node(number), netsim.PowerLoss)
			order = append(order, number)
		}
		a.End = func() {
			for number := 1; number <= a.Plan.Machines(); number++ {
				a.Revive(number)
			}
		}
		if a.Param == 0 {
			return
		}
		arrange(a, order, "blackout", byNumber)
		for i, number := range order {
			a.after(a.For*time.Duration(i)/time.Duration(len(order)), func() { a.Revive(number) })
		}
	},
}}

// Pause stops the process; its inputs wait.
var Pause = FaultKind{&kind{
	Name: "pause", Class: ClassProcess, story: "{node} is paused for {for}.", Begin: pause,
}}

func crash(mode netsim.CrashMode) func(*ActiveFault) {
	return func(a *ActiveFault) {
		a.crash(a.Process, mode)
		a.End = func() { a.Revive(a.Target) }
	}
}

// fuse arms the fuse of the target's disk until the end.
func (a *ActiveFault) fuse(arm func(*netsim.Disk)) {
	disk := a.Process.Disk()
	before := disk.Own().FuseCrashes
	arm(disk)
	a.Effects = func() uint64 { return disk.Own().FuseCrashes - before }
	a.End = func() {
		disk.CrashAfterOps(-1)
		a.Revive(a.Target)
	}
}

// crash kills a running process, which is an effect.
func (a *ActiveFault) crash(p *netsim.Process, mode netsim.CrashMode) {
	if p.Alive() {
		p.Crash(mode)
		if !p.Alive() {
			a.Seen++
		}
	}
}

func pause(a *ActiveFault) {
	p, before := a.Process, a.Process.Stats()
	if p.Alive() && !p.Paused() {
		p.Pause()
		if p.Paused() {
			a.Seen++
		}
	}
	a.Effects = func() uint64 { return min(a.Seen, p.Stats().Sub(before).HeldInputs) }
	a.End = func() {
		if p.Paused() {
			p.Resume()
		}
	}
}
