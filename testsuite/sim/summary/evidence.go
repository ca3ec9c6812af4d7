package summary

import (
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// shownKinds is how many kinds of faults or limits a line names.
const shownKinds = 4

// Evidence summarizes the evidence of many runs in about ten topics. Topics of which the runs have
// no evidence are left out.
func Evidence(e *verdict.Evidence) string {
	var lines []string
	for _, topic := range []struct{ name, text string }{
		{"operations", outcomesOf(e, "operations").String()},
		{"transactions", outcomesOf(e, "transactions").String()},
		{"writes", readBack(e)},
		{"Porcupine", porcupine(e)},
		{"features", counters(e, "events of watches", "increments acknowledged", "keys expired", "locks taken", "backups restored")},
		{"faults", faults(e)},
		{"availability", counters(e, "load trials", "load calls judged", "load leases renewed")},
		{"raft", counters(e, "leaders elected", "configurations committed", "log compactions", "snapshots installed")},
		{"placement", counters(e, "nodes that joined", "placements changed", "replicas added", "replicas destroyed")},
		{"limits", limits(e)},
		{"specification", steps(e)},
	} {
		if topic.text != "" {
			lines = append(lines, Wrap(fmt.Sprintf("  %-14s ", topic.name), topic.text))
		}
	}
	return strings.Join(lines, "\n")
}

func counters(e *verdict.Evidence, names ...string) string {
	var positive []verdict.Counter
	for _, name := range names {
		if n := e.Count(name); n > 0 {
			positive = append(positive, verdict.Counter{Name: name, Count: n})
		}
	}
	return list(positive, len(positive))
}

func readBack(e *verdict.Evidence) string {
	if n := e.Count(sim.CounterReadBack); n > 0 {
		return number(n) + " were acknowledged before a fault, and read back after it"
	}
	return ""
}

func porcupine(e *verdict.Evidence) string {
	share := decidedShare(e)
	if share == noShare {
		return ""
	}
	return fmt.Sprintf("decided %s of the operations on keys with several writes, and left %s undecided",
		share, count(e.Count(sim.CounterUndecided), "key"))
}

// noShare is the decidedShare of runs in which no key has several writes.
const noShare = "-"

// decidedShare returns the share of the contended operations that Porcupine decided. It is rounded
// down, so that 100 % means all.
func decidedShare(e *verdict.Evidence) string {
	decided := e.Count(sim.CounterDecidedOperations)
	all := decided + e.Count(sim.CounterUndecidedOperations)
	if all == 0 {
		return noShare
	}
	return fmt.Sprintf("%d %%", 100*decided/all)
}

func faults(e *verdict.Evidence) string {
	kinds := faultsOf(e)
	if len(kinds) == 0 {
		return ""
	}
	return fmt.Sprintf("%s took effect, of %s: %s", number(sum(kinds)), count(int64(len(kinds)), "kind"), list(kinds, shownKinds))
}

func limits(e *verdict.Evidence) string {
	reached, missed := matching(e, "limit ", " reached")
	if len(reached)+len(missed) == 0 {
		return ""
	}
	text := fmt.Sprintf("%d of %d were reached", len(reached), len(reached)+len(missed))
	if len(missed) > 0 {
		text += "; not " + first(missed, shownKinds)
	}
	return text
}

func steps(e *verdict.Evidence) string {
	taken, _ := matching(e, "specification step ", "")
	if len(taken) == 0 {
		return ""
	}
	return fmt.Sprintf("%s of %s checked", count(sum(taken), "step"), count(int64(len(taken)), "kind"))
}
