package report

import (
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

func decimal(n uint64) string { return strconv.FormatUint(n, 10) }

// meanings explain the outcomes.
var meanings = map[verdict.Outcome]string{
	verdict.Pass:     "Every check finished and found nothing wrong, and the run has the evidence that a pass requires.",
	verdict.Violated: "The system returned, decided or stored something wrong. This is a bug in the system, in its settings, or in the check.",
	verdict.Stalled:  "No response was wrong, but the system did not recover in time after all faults had ended.",
	verdict.Unknown:  "Inconclusive: a check reached its limit. Nothing wrong was found in what was checked.",
	verdict.Vacuous:  "Inconclusive: nothing wrong was found, but the run did not exercise everything that it was meant to test.",
}

// properties are what the oracles check.
var properties = map[string]string{
	txn.Oracle:             "Transactions appear to take effect one after the other, each atomically between its call and its return.",
	linear.Oracle:          "Each operation appears to take effect atomically between its call and its return, in an order that explains every response.",
	verdict.OracleLiveness: "Once all faults have ended, the system makes progress within a time limit.",
	"election-safety":      "At most one leader is elected in a term (Raft, Figure 3).",
	"leadership":           "No node is elected before the previous leader's read lease expires, and a leader without a majority steps down.",
	"leader-append-only":   "A leader never overwrites or deletes entries of its log; it only appends (Raft, Figure 3).",
	"log-matching":         "Two logs that have an entry with the same index and term are the same up to it (Raft, Figure 3).",
	"leader-completeness":  "A committed entry is in the logs of the leaders of all later terms (Raft, Figure 3).",
	"state-machine-safety": "No two replicas apply different entries at the same index (Raft, Figure 3).",
	"monotone-progress":    "Terms, commit indexes, applied indexes and the progress of followers never decrease.",
	"state-hash":           "Replicas that applied the same log have the same state.",
	"durability":           "An acknowledged write is durable on a majority of the replicas.",
	"recovery":             "A node's term, vote and acknowledged entries survive a crash.",
	"configuration":        "The members of a group change only by legal steps, one at a time, and only former members are notified that they were removed.",
	"placement":            "Partition tables only get newer, destroyed replicas stay destroyed, and without moves each partition is where the table says.",
	"specification":        "Each step of Raft, of a partition and of two-phase commit is one that their proved specifications allow.",
	"core-invariant":       "The consensus core keeps the invariants of its own state.",
	"node-failure":         "A node does not stop serving without a cause.",
	"crash":                "No program panics.",
	"process":              "A node's process ends only when it is told to.",
	"routing":              "A key belongs to one partition permanently, and a cluster rejects requests that are meant for another.",
	"rules":                "Each step of a node follows the documented rules, whether or not breaking one would do harm in this run.",
	"model":                "Every response and every watch event is the one that a sequential model of the store predicts from the committed logs.",
	"memory":               "What a node keeps in memory stays within its limits.",
	"counters":             "Each increment takes effect once, between its call and its response.",
	"starvation":           "A transaction gets its turn after two conflicts, however often other clients write its keys.",
	"leases":               "No key expires before its TTL has passed.",
	"watch":                "A watch receives each change of a key once, and in order.",
	"locks":                "One client at a time holds a lock, and fencing tokens increase.",
	"snapshot":             "A cluster snapshot shows all partitions at one point in time.",
	"restore":              "A new cluster accepts a backup, and then has its contents.",
	"read-index":           "A read sees everything that was committed when its client sent it.",
	"porcupine":            "Porcupine, an independent checker, agrees on which keys are linearizable.",
}

// Property says what an oracle checks, "" if it is not known.
func Property(oracle string) string { return properties[oracle] }

// isolation says what each level guarantees for transactions.
var isolation = map[consistency.Level]string{
	consistency.StrictSerializable: "Strict serializability. " + properties[txn.Oracle],
	consistency.Serializable:       "Serializability. Transactions appear to take effect one after the other, in an order that need not agree with real time.",
	consistency.SnapshotIsolation: "Snapshot isolation. Each transaction reads from one snapshot of the committed state, " +
		"and no other transaction writes its keys between that snapshot and its commit. Write skew and stale snapshots are allowed.",
	consistency.ReadCommitted: "Read committed. Transactions read only the final writes of committed transactions, " +
		"and their writes and reads of each other form no cycle. Stale reads, read skew and lost updates are allowed.",
	consistency.ReadUncommitted: "Read uncommitted. The writes of committed transactions have one order on all keys. Dirty reads are allowed.",
}

// linearizable begins the guarantee of the models that are checked for linearizability.
const linearizable = "Linearizability. Each operation appears to take effect atomically between its call and its return, "

// guarantees say what a pass means for each model of objects.
var guarantees = map[objects.Model]string{
	objects.Counter: linearizable + "and each read returns the sum of the additions before it.",
	objects.Set:     linearizable + "and each read returns the values that the operations before it left in the set.",
	objects.Queue:   linearizable + "and values leave the queue once each, in the order in which they entered it.",
	objects.Lock:    linearizable + "and the lock has at most one owner at a time.",
	objects.List:    linearizable + "and each read returns the values that were appended before it, in order.",
	objects.String:  linearizable + "and each get returns the last put, followed by the appends since then.",
	objects.Bank: "In every read, each account has a balance and the balances add up to the same total. " +
		"No balance is negative, unless the check allowed that. Reads may be stale, and single balances are not compared with the transfers.",
	objects.Comments: "A read that shows an insert also shows every insert that had completed before that insert began, " +
		"and it shows only values whose insert had begun. Reads may otherwise be stale.",
}

// eventualGuarantees replace the guarantees at consistency.Eventual.
var eventualGuarantees = map[objects.Model]string{
	objects.Counter: "Eventual consistency. The final reads include every acknowledged addition. Earlier reads may be stale.",
	objects.Set:     "Eventual consistency. The final reads reflect every acknowledged update, and show only values that were inserted. Earlier reads may be stale.",
}

// guarantee says what a pass means for a model at a level.
func guarantee(m objects.Model, level consistency.Level) string {
	if level == consistency.Eventual {
		return eventualGuarantees[m]
	}
	return guarantees[m]
}

// aspects explain findings.
var aspects = map[string]string{
	linear.AspectNeverWritten: "It returned a value that no operation wrote.",
	linear.AspectFailedWrite:  "It returned a value that only failed operations wrote.",
	linear.AspectFuture:       "It returned a value before the operation that wrote it was called.",
}

// explain explains a finding in a sentence.
func explain(aspect string) string {
	if s := aspects[aspect]; s != "" {
		return s
	}
	kind := strings.TrimPrefix(aspect, linear.AspectNoOrder)
	return "No order of the operations on this key explains the response to this " + kind + ". It returned a state that was already replaced, or not yet written. " +
		"Without it there is such an order."
}

// reasonOf says in a few words why a transaction comes before the other one, to which its arrow
// leads.
func reasonOf(r txn.Reason) string {
	key := short(r.Key)
	switch r.Kind {
	case txn.Overwritten:
		return "wrote " + key + " before the other"
	case txn.Seen:
		return "the other read its " + key
	case txn.Missed:
		return "read " + key + " before the other wrote"
	}
	return "had ended before the other began"
}

// topic is the part of the table of evidence for a counter.
func topic(name string) string {
	switch {
	case strings.HasPrefix(name, "fault ") || strings.HasSuffix(name, " took effect"):
		return "Faults that took effect"
	case strings.HasPrefix(name, "operations"):
		return "Operations"
	case strings.HasPrefix(name, "world "):
		return "The simulated world"
	case strings.HasPrefix(name, "specification step "):
		return "Steps checked against the specification"
	}
	return "What the cluster did"
}

// topics are the parts of that table, in order.
var topics = []string{
	"Operations", "What the cluster did", "Faults that took effect", "The simulated world", "Steps checked against the specification",
}

// counterName is a counter's name without its topic.
func counterName(name string) string {
	for _, prefix := range []string{"fault ", "world ", "operations ", "operations.", "specification step "} {
		name = strings.TrimPrefix(name, prefix)
	}
	return strings.TrimSuffix(name, " took effect")
}
