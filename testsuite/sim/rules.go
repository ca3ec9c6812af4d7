package sim

import (
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules/consensus"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules/control"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules/memory"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules/storage"
)

// addRules adds the checkers of package rules. They cost nothing while their oracle is muted.
func (r *runner) addRules(w *rules.Watcher) {
	e := &rules.Env{Cluster: r.cluster, Oracle: r.oracle}
	w.Add(memory.New(e))
	if r.mute != nil && r.mute(rules.Oracle) {
		return
	}
	w.Add(consensus.New(e))
	w.Add(storage.New(e))
	w.Add(rules.Spins(e))
	w.Add(rules.Expiry(e))
	w.Add(control.New(e))
	w.Add(rules.Snapshots(e))
	w.Add(rules.WatchResets(e))
}
