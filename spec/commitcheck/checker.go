package commitcheck

import (
	"fmt"
	"iter"
	"strings"

	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/txn"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// Rejection is an event that the specification forbids.
type Rejection struct {
	// Partition is where it happened. For the step of an attempt it is the coordinator partition.
	Partition raft.GroupID
	// Rule is the step and its first false guard, such as "Commit/own-term". If the code differs from
	// the specification in another way, it is "State/" and what differs.
	Rule    string
	Message string
}

// Checker executes the specification next to one cluster.
type Checker struct {
	report  func(Rejection)
	failed  bool
	program *Program
	state   *interp.Machine
	taken   [numSteps]int64

	partitions map[raft.GroupID]*partition
	// transactions are in the order of their first event; byID has the same ones.
	transactions []*transaction
	byID         map[machine.TxnID]*transaction
	// parts has all parts that were ever prepared.
	parts map[interp.Value]*part
}

var (
	_ machine.Observer = (*Checker)(nil)
	_ txn.Observer     = (*Checker)(nil)
)

// New returns a checker for a cluster that has not applied any entry yet. It calls report with the
// first rejection.
func New(program *Program, report func(Rejection)) *Checker {
	c := &Checker{
		report: report, program: program, partitions: map[raft.GroupID]*partition{},
		byID: map[machine.TxnID]*transaction{}, parts: map[interp.Value]*part{},
	}
	c.state = program.code.Start(c.background())
	return c
}

// Taken yields the name of each step of the specification, and how often it was taken.
func (c *Checker) Taken() iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		for s, name := range stepNames {
			if !yield(name, c.taken[s]) {
				return
			}
		}
	}
}

// subject is what an event is about, for the message of a rejection. All fields but partition are
// optional.
type subject struct {
	partition raft.GroupID
	// index is the log index of the entry that was applied, or of the state that was read.
	index   uint64
	txn     *transaction
	attempt machine.Attempt
	part    interp.Value
	key     []byte
}

// take takes a step, or reports the guard that rejects it.
func (c *Checker) take(s step, about subject, args ...interp.Value) {
	if c.failed {
		return
	}
	if guard := c.state.Take(c.program.steps[s], args...); guard != "" {
		c.reject(stepNames[s]+"/"+guard, about, fmt.Sprintf("guard %s of step %s does not hold", guard, stepNames[s]))
		return
	}
	c.taken[s]++
}

func (c *Checker) reject(rule string, about subject, what string) {
	if !c.failed {
		c.failed = true
		c.report(Rejection{about.partition, rule, c.describe(about) + ": " + what + " (spec/commit.spec)"})
	}
}

func (c *Checker) describe(about subject) string {
	var b strings.Builder
	fmt.Fprintf(&b, "partition %d", about.partition)
	if about.index != 0 {
		fmt.Fprintf(&b, " at entry %d", about.index)
	}
	if about.key != nil {
		fmt.Fprintf(&b, ", key %.100q", about.key)
		for _, holder := range c.partition(about.partition).prepared {
			if holder.uses(keyValue(about.partition, about.key)) {
				fmt.Fprintf(&b, " (locked by entry %d for %s)", holder.Index, holder.txn)
			}
		}
	}
	if about.txn != nil {
		fmt.Fprintf(&b, ", %s", about.txn)
	}
	if about.attempt != (machine.Attempt{}) {
		fmt.Fprintf(&b, ", attempt %d of term %d", about.attempt.Count, about.attempt.Term)
	}
	if about.part != none {
		fmt.Fprintf(&b, ", the part at entry %d of partition %d", indexOf(about.part), partitionOf(about.part))
		if p := c.parts[about.part]; p != nil {
			fmt.Fprintf(&b, " (prepared by attempt %d of term %d of %s)", p.Attempt.Count, p.Attempt.Term, p.txn)
		}
	}
	return b.String()
}
