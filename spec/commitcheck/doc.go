// Package commitcheck checks a running cluster against the specification of two-phase commit,
// spec/commit.spec. A Checker observes all state machines (machine.Observer) and all transaction
// managers (txn.Observer) of one cluster, translates their events into steps, and reports the first
// step that a guard rejects.
//
// The steps of coordinators come from the messages that they send and the commits that they
// propose. The steps of a partition come from the first application of each entry, by whichever
// replica is first. They are derived from the entry's effects: the keys that it wrote, and the
// prepared parts and commit decisions that appeared or disappeared.
//
// A part that checks a range uses every key in the range, and one that deletes a range also writes
// them. The checker adds such a key to the part when a step first concerns it.
//
// A read is checked if no part was prepared or released in its partition after the applied index of
// the replica that serves it, because the specification has only the newest locks.
//
// A list is checked against the history instead: the specification knows the entries that have
// decided, written and forgotten each part, and so what each view of a cut has.
//
// A Checker is deterministic and not safe for concurrent use.
//
// Invariants:
//
//	CCHK-1 After each entry, the prepared parts, commit decisions and locks of the state machine are
//	       those of the specification. A change without a step is a rejection.
//	CCHK-2 A replica that applies an entry later, restarts or installs a snapshot has the prepared
//	       parts, commit decisions and locks that the specification had at its applied index.
//	CCHK-3 A Checker reports at most one rejection, and ignores all events after it.
package commitcheck
