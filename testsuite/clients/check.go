package clients

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// Names of counters in the evidence.
const (
	CounterFinal      = "keys read and written by each client at the end"
	CounterUnderFault = "acknowledged while a fault was on"
	CounterMultiKey   = "operations of several keys at once"
	CounterScans      = "operations that scan all keys"
)

// Names of the oracles of this package. Violations of a workload's own rules have the name of the
// workload's oracle in the simulation.
const (
	// OracleOutcomes requires that errors and responses have their documented form.
	OracleOutcomes = "outcomes"
	// OracleScans requires that a scan returns no key twice, and only keys with its prefix.
	OracleScans = "scans"
	// OracleRedis requires that Redis commands have their documented replies.
	OracleRedis = "redis"
	// OracleStore requires that a repeated call of Store has the effect of a single one.
	OracleStore = "store"
)

// Result is what the clients saw, and what the checks found.
type Result struct {
	// Case has the violations and the evidence of all checks. It has no requirements.
	Case verdict.Case
	// History has the operations on registers and the transactions, which use different keys.
	History *history.History
	Linear  *linear.Result
	// Transactions is nil if the run had none.
	Transactions *txn.Result
}

// Check checks what the clients have seen so far. Call it once, after Finish or Close.
func (r *Run) Check() *Result {
	header := r.cfg.Header
	header.Source, header.Clock, header.Seed = cmp.Or(header.Source, "real clients"), cmp.Or(header.Clock, "wall"), r.plan.Seed
	res := &Result{History: r.recorder.History(header)}
	var judged []history.Operation
	res.Linear, judged = checkRegisters(header, res.History.Operations, r.viaRedis)
	res.Case = res.Linear.Case()
	c := &res.Case
	sim.AskPorcupine(c, judged, res.Linear.Findings)
	if all := res.History.Transactions; len(all) > 0 {
		res.Transactions = txn.Check(&history.History{Header: header, Transactions: all}, txn.Options{})
		checked := res.Transactions.Case()
		c.Violations, c.Undecided = append(c.Violations, checked.Violations...), append(c.Undecided, checked.Undecided...)
		c.Evidence.Add("transactions acknowledged", int64(res.Transactions.Acknowledged))
		c.Evidence.Add("transactions failed", int64(res.Transactions.Failed))
		c.Evidence.Add("transactions unknown", int64(res.Transactions.Unknown))
	}
	for _, d := range r.drivers {
		if d, ok := d.(checker); ok {
			d.check()
		}
	}
	violations, checked := r.ledger.Check()
	for _, v := range violations {
		r.report(v)
	}
	r.count("reads checked against the ledger", checked)
	r.report(r.checkModel(&c.Evidence))
	r.mu.Lock()
	defer r.mu.Unlock()
	c.Violations = slices.Concat(c.Violations, r.violations)
	c.Evidence.Merge(&r.evidence)
	return res
}
