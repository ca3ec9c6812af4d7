package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// oracleProcess is the name of the check that no node exits by itself.
const oracleProcess = "process"

// excusedExits has the counter for the exits with each excuse.
var excusedExits = map[process.Excuse]string{
	process.Damaged:   "exits of nodes with damaged data",
	process.DiskError: "exits of nodes after disk errors",
	process.Expected:  "expected exits of nodes",
}

// watchExits logs the exits of nodes as they happen, until stop is called.
func (r *run) watchExits(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for logged, more := r.earlyExits, true; more; {
			more = sleep.For(ctx, pollInterval)
			for exits := r.System.Exits(); logged < len(exits); logged++ {
				r.journal.log(describeExit(exits[logged]))
			}
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

func describeExit(e process.Exit) string {
	return fmt.Sprintf("node %d exited %s (%s)", e.Node, cmp.Or(e.Excuse, "by itself"), e.Status)
}

// inspectNodes collects what the system itself has to report (RUNNER-5).
func (r *run) inspectNodes() {
	observed := r.System.Observed()
	merge(&r.found, &observed)
	reported, damaged := map[uint64]bool{}, map[uint64]bool{}
	var excused []string
	for i, exit := range r.System.Exits() {
		switch {
		case excusedExits[exit.Excuse] != "":
			r.found.Evidence.Add(excusedExits[exit.Excuse], 1)
			damaged[exit.Node] = damaged[exit.Node] || exit.Excuse == process.Damaged
			excused = append(excused, describeExit(exit))
		case exit.Excuse == process.LateDamage:
			r.found.Undecided = append(r.found.Undecided, fmt.Sprintf("node %d served with corrupted data, and exited later (%s). "+
				"That is right if it had just noticed the damage, and a bug otherwise.%s", exit.Node, exit.Status, r.explainExit(exit)))
		case i < r.earlyExits:
			r.addExit(exit, "first-start", "node %d exited (%s) after a crash in its first start, and served once its data was removed. "+
				"To look past this, set `crash-first-start: false`.%s")
		case !reported[exit.Node]:
			reported[exit.Node] = true
			r.addExit(exit, "died", "node %d exited by itself (%s)%s")
		}
	}
	for _, s := range r.sessions {
		if damaged[uint64(s.node)] && s.stranded {
			r.excused++
		}
	}
	if len(excused) > 0 {
		r.addFact("excused", "%s", summarize(excused))
	}
}

// addExit reports an exit as a violation. The format takes the node, the status and the
// explanation.
func (r *run) addExit(exit process.Exit, aspect, format string) {
	v := verdict.Violationf(oracleProcess, aspect, format, exit.Node, exit.Status, r.explainExit(exit)).On(0, exit.Node)
	r.found.Violations = append(r.found.Violations, *v)
	r.moments[v.Message] = exit.At
}

// explainExit returns the lines that follow a message about an exit, the most telling ones first.
func (r *run) explainExit(exit process.Exit) string {
	lines := r.describeCrashes([]int{int(exit.Node)}, exit.At, exit.At)
	return fatalLine(exit) + strings.Join(append([]string{""}, lines...), "\n") + LastOutput(exit.Output)
}

func fatalLine(exit process.Exit) string {
	if exit.Fatal == "" {
		return ""
	}
	return "\nThe line that looks fatal: " + exit.Fatal
}

func (r *run) describeCrashes(nodes []int, from, to time.Time) []string {
	if r.servers == nil {
		return nil
	}
	return r.servers.DescribeCrashes(nodes, r.began, from, to)
}

// summarize joins the first few distinct texts, each with the number of its repetitions.
func summarize(texts []string) string {
	const most = 4
	counts := map[string]int{}
	for _, text := range texts {
		counts[text]++
	}
	distinct := slices.Compact(slices.Sorted(slices.Values(texts)))
	var parts []string
	for _, text := range distinct[:min(len(distinct), most)] {
		if counts[text] > 1 {
			text += fmt.Sprintf(", %d times", counts[text])
		}
		parts = append(parts, text)
	}
	if more := len(distinct) - most; more > 0 {
		parts = append(parts, "attack.log has "+plural.Of(more, "more kind"))
	}
	return strings.Join(parts, "; ")
}
