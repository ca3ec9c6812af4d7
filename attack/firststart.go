package attack

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/nemesis"
)

// The crashes of a first start take at most a third of the test's time, within these bounds.
const minFirstStart, maxFirstStart = 5 * time.Second, 30 * time.Second

// firstStartObstacle returns the reason why the first start is not crashed, or "" if it is.
func (t *Test) firstStartObstacle() string {
	usual := t.Script == nil && t.WriteBack == 0 && (t.lists(nemesis.Kill) || t.lists(nemesis.PowerLoss))
	switch {
	case !t.requiresFirstCrash() && (t.CrashFirstStart != nil || !usual):
		return "`crash-first-start: true`"
	case t.firstStartDiffers():
		return "after one, neither {once} nor {again} would be sure to apply"
	case !t.canFollowFiles():
		return "this machine cannot find crash points"
	}
	return ""
}

// requiresFirstCrash reports whether the test asks for crashes in the first start by name.
func (t *Test) requiresFirstCrash() bool {
	return t.CrashFirstStart != nil && *t.CrashFirstStart
}

// firstStartDiffers reports whether a node has other commands for its later starts.
func (t *Test) firstStartDiffers() bool {
	for id := 1; id <= t.Nodes; id++ {
		if p, err := t.program(t.madeUpScope(), id); err == nil && !slices.Equal(p.Start, p.Restart) {
			return true
		}
	}
	return false
}

func (t *Test) validateFirstStart() error {
	if t.requiresFirstCrash() && t.firstStartDiffers() {
		return driver.Settingf("crash-first-start", "after a crash in the first start, neither {once} nor {again} would be sure to apply: "+
			"let a script choose the flags by what the data directory has")
	}
	return nil
}

// firstStart chooses the node and the kinds of crashes, among those that the test's faults allow.
func (t *Test) firstStart() cluster.FirstStart {
	nodes := t.plan().Victims(nemesis.Kill, nemesis.PowerLoss)
	return cluster.FirstStart{
		Node:        nodes[rand.New(rand.NewPCG(t.Seed, 0)).IntN(len(nodes))],
		Kills:       t.lists(nemesis.Kill) || !t.lists(nemesis.PowerLoss),
		PowerLosses: t.lists(nemesis.PowerLoss),
		For:         min(max(t.For/3, minFirstStart), maxFirstStart),
	}
}

// CrashFirstStart implements engine.FirstStart.
func (s *system) CrashFirstStart(ctx context.Context, log func(string)) (crashed bool, err error) {
	f := s.test.firstStart()
	if err := s.launch(ctx, f.Node); err != nil {
		return false, err
	}
	s.firstCrashes, err = s.Cluster.CrashFirstStart(ctx, f, log)
	return s.firstCrashes > 0, err
}

// StartOver implements engine.FirstStart.
func (s *system) StartOver() error {
	s.launched = false
	return s.Cluster.StartOver()
}
