package report

import (
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// MaxBytes bounds the size of a report (PAGE-4).
const MaxBytes = 30 << 20

// Data is the content of a report. Only History is required.
type Data struct {
	Title string
	// Facts summarize the run, for the head of the page.
	Facts   []Fact
	Verdict verdict.Verdict
	// Consistency is the level that was checked.
	Consistency consistency.Level
	// Summary is a sentence under the verdict, such as which level the history still satisfies.
	Summary string
	History *history.History
	// Findings are the violations in the history; Pictures are the files with a picture of each,
	// next to the report.
	Findings []linear.Finding
	Pictures []string
	// Anomalies are the violations among transactions.
	Anomalies []txn.Finding
	// Replay are the commands that repeat the run.
	Replay []Replay
	// Events is the log of events; may be nil.
	Events *events.Log
	// Nodes is the number of nodes; Groups are their groups.
	Nodes  int
	Groups []Group
	// Settings lists the run's settings by section.
	Settings []Section
}

// ObjectData is the content of a report on a history of counters, queues or other objects.
type ObjectData struct {
	Title string
	// Facts summarize the history, for the head of the page.
	Facts   []Fact
	Verdict verdict.Verdict
	// Consistency is the level that was checked.
	Consistency consistency.Level
	// Summary is a sentence under the verdict, such as which level the history still satisfies.
	Summary string
	// Replay are the commands that repeat the check.
	Replay []Replay
	Model  objects.Model
	// Operations are the whole history, in any order. The report refers to an operation by its
	// Position or, if it has none, by its place in this slice, counted from 1.
	Operations []objects.Operation
	// Findings explain the first violations of the verdict, in the same order.
	Findings []objects.Finding
}

// Fact is a name with a value.
type Fact struct{ Name, Value string }

// Section is a titled list of facts.
type Section struct {
	Title string
	Facts []Fact
}

// Replay is a command with its purpose.
type Replay struct{ Command, Shows string }

// Group is a Raft group with its name. Partition: it has keys.
type Group struct {
	ID        uint64
	Name      string
	Partition bool
}
