package workload

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// Workload generates operations and checks their history. A value serves one run. All clients call
// Step and Final concurrently.
type Workload interface {
	// Name is the name by which a test selects the workload.
	Name() string
	// Kinds are the kinds of operations that the workload issues.
	Kinds() []driver.Kind
	// Probe returns an operation that succeeds once a node is ready. It is repeated until it does,
	// and is not recorded, so it must not affect what the workload reads later. Call Probe
	// again for each attempt: a probe for a lock must not wait for an earlier probe.
	Probe() driver.Op
	// Step performs the next operation of a client, or a few that belong together. The engine
	// calls it repeatedly while the faults are injected.
	Step(ctx context.Context, s Session)
	// Final makes the reads that show what was lost. The engine calls it once for each client,
	// after all faults have ended and all calls of Step have returned. It retries until it
	// succeeds, and returns the last error if ctx ends first.
	Final(ctx context.Context, s Session) error
	// Check checks a history. It does not change the run.
	Check(ctx context.Context, run *Run) *Checked
}

// Writer is a Workload that can show that a cluster still accepts writes.
type Writer interface {
	// Write performs one unconditional write of a key that the workload has used, or of any key if
	// that is "". The engine calls it in place of a Step, before Final, and after Check.
	Write(ctx context.Context, s Session, key string) Entry
}

// Session is one client, as a Workload uses it.
type Session interface {
	// Client is the number of the client and Node the ID of its node. Both count from 1.
	Client() int
	Node() int
	// Rand is the client's own source of randomness.
	Rand() *rand.Rand
	// Do performs an operation, with the timeout of the test, and records it.
	Do(ctx context.Context, op driver.Op) Entry
	// Spoil is like Do for a write that the server must refuse. It does nothing unless the client is
	// a driver.Spoiler for the operation.
	Spoil(ctx context.Context, op driver.Op) (e Entry, sent bool)
	// Note records an operation that the workload has performed itself, between two calls of Do,
	// such as a write to the resource that a lock protects. perform runs between the recorded call
	// and the recorded return.
	Note(op driver.Op, perform func() driver.Result) Entry
	// Critical marks the place where a pause of the client does the most harm, such as in the
	// middle of a critical section. It returns at once, unless the fault pause-client chooses this
	// client, and then when the pause ends.
	Critical(ctx context.Context)
}

// Entry is one recorded operation.
type Entry struct {
	// ID counts the entries from 1, in the order of their calls.
	ID int
	// Node is the node that has answered, as far as the driver knows, and else the client's own.
	Client, Node int
	Op           driver.Op
	Outcome      history.Outcome
	// Result is valid if the outcome is OK. It is what the driver returned, which may be nonsense.
	Result driver.Result
	// Error is the driver's message for any other outcome, and Rule is driver.FailedError.Rule.
	Error, Rule string
	// Call and Return are event numbers from one sequence (HIS-1). Return is history.Never if the
	// outcome is unknown.
	Call, Return int64
	// CallTime and ReturnTime are nanoseconds since the Unix epoch, for display only.
	CallTime, ReturnTime int64
	// Final is set if the operation was issued by Workload.Final.
	Final bool
	// Healed is set if the operation was issued after the last call of Step had returned.
	Healed bool
	// Invalid is set if the request was sent in a form that the server must refuse. Its outcome is
	// never unknown.
	Invalid bool
}

// Run is the record of a run.
type Run struct {
	// Entries are in the order of their calls.
	Entries []Entry
	// Events has the faults and the states of the nodes, on the clock of the entries.
	Events *events.Log
	// Began is when the first Step was called. Times in messages count from it.
	Began          time.Time
	Nodes, Clients int
	// Excused is the number of clients that need not make final reads, because their node refused
	// to run after a fault had damaged its data.
	Excused int
	Seed    uint64
	// Crashes, if it is not nil, describes the crashes of some nodes that are most likely to have
	// done harm between two times.
	Crashes func(nodes []int, from, to time.Time) []string
	// Output, if it is not nil, returns the last lines that a node has printed between two times.
	Output func(node int, from, to time.Time) string
}

// Checked is the result of a check.
type Checked struct {
	// Case has the violations, and the evidence and requirements of the workload, including
	// verdict.CounterAcknowledged.
	Case verdict.Case
	// Summary says in one sentence what was checked, and what a pass means.
	Summary string
	// Explanations describe the first few violations for a terminal, in several lines each: the
	// operations that contradict each other, or the lost writes and the fault before them.
	Explanations []string
	// Facts are shown with the verdict.
	Facts []report.Fact
	// Consistency is the level that was checked, if the checkers have a name for it. Satisfies is
	// the strongest level that a history with violations is known to satisfy, or "".
	Consistency, Satisfies consistency.Level
	// Write writes report.html and the history into a directory that exists.
	Write func(dir string, page Page) error
}

// Page is the part of a report that the engine knows.
type Page struct {
	Title string
	// Verdict is the verdict of the whole run. It begins with the violations of Checked.Case.
	Verdict  verdict.Verdict
	Facts    []report.Fact
	Settings []report.Section
	Replay   []report.Replay
	// Moments has the times of the engine's own violations by their messages, if they have one.
	Moments map[string]time.Time
}

// Options are the settings of the built-in workloads.
type Options struct {
	// Name is register, set, counter, queue, list-append, lock or etcd. With Custom, it is any name.
	Name string `yaml:"name"`
	// Expect is the consistency level to check. The default is the strongest.
	Expect string `yaml:"-"`
	// Operations restricts a workload to some of its kinds, such as a register without cas.
	Operations []driver.Kind `yaml:"operations"`
	// Keys is the number of keys that are in use at a time, or 0 to let the seed choose.
	Keys int `yaml:"keys"`
	// Settle is how long final reads may remain incomplete without progress at the level durable. If
	// it exceeds 30 s, it is also how long replicas may differ at the end.
	Settle time.Duration `yaml:"settle"`
	// Hold is the mean time for which a client of the workload lock stays in its critical section.
	Hold time.Duration `yaml:"hold"`
	// WritesPerKey is the number of writes after which a key is replaced. By default it varies.
	WritesPerKey int `yaml:"writes-per-key"`
	// Reads is the share of reads among the steps of register, set and counter, and of dequeues
	// among those of queue. If it is 0, the seed chooses.
	Reads float64 `yaml:"reads"`
	// MaxSteps is the largest number of steps in a transaction, or 0 to let the seed choose.
	MaxSteps int `yaml:"max-steps"`
	// InvalidWrites sends some writes in a form that the server must refuse. It is true by default.
	InvalidWrites *bool `yaml:"invalid-writes"`

	// Custom, if it is not nil, is a workload of the test's own.
	Custom *Custom `yaml:"-"`
	// Seed varies the options that are 0, unless it is 0 itself. A test sets it to its own seed.
	Seed uint64 `yaml:"-"`

	// The remaining options adapt a workload to another protocol. A file cannot set them.

	// KeyName returns the name of the nth key, counted from 0. The default is a letter followed by
	// the number.
	KeyName func(n int) string `yaml:"-"`
	// SingleKey makes a workload use one key for the whole run.
	SingleKey bool `yaml:"-"`
	// Negative makes counter add amounts from -5 to 5, instead of 1.
	Negative bool `yaml:"-"`
	// Registers makes list-append write and read registers (driver.StepWrite) instead of lists.
	Registers bool `yaml:"-"`
}
