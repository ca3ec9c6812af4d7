package sim

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// drawn counts what the network and the disks did up to some time.
type drawn struct {
	world netsim.Stats
	// logWrites are the log jobs of all nodes.
	logWrites uint64
}

func (r *runner) drawnSoFar() *drawn {
	d := &drawn{world: r.world.Stats()}
	for number := 1; number <= r.plan.Machines(); number++ {
		d.logWrites += r.cluster.Process(number).LaneStats(env.LaneWAL).Run
	}
	return d
}

// sure is the expected number of effects from which on their absence is a mistake: by chance it has
// a probability of e^-sure.
const sure = 50

// chance is an effect that the plan leaves to chance.
type chance struct {
	name string
	// asked: the plan has it.
	asked bool
	count uint64
	// expected is the expected number, 0 if it is not known.
	expected float64
}

// chances are the random effects of the plan's network and disks, and of power losses, which seldom
// lose unsynced writes.
func (r *runner) chances() []chance {
	d := r.drawn
	if d == nil {
		d = r.drawnSoFar() // the run ended before
	}
	w, n, k := &d.world, &r.plan.Network, &r.plan.Disk
	losesPower := slices.ContainsFunc(r.plan.Faults, func(f plan.Fault) bool {
		return f.Kind == plan.PowerLoss || f.Kind == plan.Fuse || f.Kind == plan.Blackout
	})
	exposed := float64(w.Offered - r.nemesis.lulls.offered)
	return []chance{
		{"message loss", n.Loss > 0, w.DroppedLoss, n.Loss * exposed},
		{"message duplication", n.Duplicate > 0, w.Duplicated, n.Duplicate * (1 - n.Loss) * float64(w.OfferedNodes)},
		{"message reordering", !n.FIFO && n.DelayJitter > 0, w.Reordered, 0},
		{"slow messages", n.Tail > 0, w.TailDelays, n.Tail * (1 - n.Loss) * exposed},
		{"fsync stalls", k.StallChance > 0, w.FsyncStalls, k.StallChance * float64(d.logWrites)},
		{"loss of unsynced writes", losesPower, w.LostWrites + w.TornWrites, 0},
		{"torn writes", losesPower, w.TornSectors + w.TornWrites, 0},
		{"loss of directory entries", losesPower, w.LostDirEntries, 0},
	}
}

// drawnRequirements: random effects that are almost certain must have happened. Their counters are
// named like those of faults, so that a hunt in which one stays 0 is inconclusive.
func (r *runner) drawnRequirements() []verdict.Requirement {
	var out []verdict.Requirement
	for _, c := range r.chances() {
		if !c.asked {
			continue
		}
		name := "draw " + c.name + " took effect"
		r.evidence.Add(name, int64(c.count))
		if c.expected >= sure {
			because := fmt.Sprintf("about %.0f were to be expected of the plan's %s", c.expected, c.name)
			out = append(out, verdict.Requirement{Counter: name, AtLeast: 1, Because: because})
		}
	}
	return out
}
