package target

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Store is a cluster of real processes, with ids from 1. It is safe for concurrent use, but a node
// must not be started and ended at the same time.
type Store interface {
	// Name is for people.
	Name() string
	// Begin starts the initial members, and returns when the cluster can be used.
	Begin(ctx context.Context) error
	// Start restarts a node that is down. It returns when the process runs, whether it answers or
	// not.
	Start(ctx context.Context, id uint64) error
	// Kill ends a node with SIGKILL.
	Kill(ctx context.Context, id uint64) error
	// Pause stops a node with SIGSTOP, Resume continues it.
	Pause(ctx context.Context, id uint64) error
	Resume(ctx context.Context, id uint64) error
	// Members are the nodes of the cluster, Running those whose process lives, and Paused those
	// that are stopped.
	Members() []uint64
	Running() []uint64
	Paused() []uint64
	// Died are the nodes whose process ended by itself.
	Died() []uint64
	// Leader is the probable leader, or 0.
	Leader(ctx context.Context) uint64
	// Course has the states of the processes and nodes.
	Course() *Course
	// Net is the network between the nodes.
	Net() *relay.Net
	// Client connects a client.
	Client(ctx context.Context, number int, patience Patience) (Client, error)
	// Log is the file with a node's output.
	Log(id uint64) string
	// Close ends everything.
	Close() error
}

// Patience holds the timeouts of clients.
type Patience struct{ Operation, Attempt time.Duration }

// Client performs operations; several at a time.
type Client interface {
	// Do performs an operation. For an outcome other than OK, why says more.
	Do(ctx context.Context, in history.Input, how How) (result history.Result, outcome history.Outcome, why error)
	Close() error
}

// Several is a Client with requests for many keys.
type Several interface {
	// DoSeveral performs gets, or puts and deletes, of different keys; each is an operation of its
	// own. Answers are in the order of the inputs.
	DoSeveral(ctx context.Context, ins []history.Input, how How) []Answer
	// Scan reads all keys, in pages of this size. Each key is read at some time between the call
	// and the return. If the outcome is not OK, nothing is known of any key.
	Scan(ctx context.Context, page int, how How) (found map[string]history.Result, outcome history.Outcome, why error)
}

// Answer is how an operation ended, as Client.Do reports it.
type Answer struct {
	Result  history.Result
	Outcome history.Outcome
	Why     error
}

// How has options of an operation that are not in the history.
type How struct {
	// NoSession: a write is not retried after doubt.
	NoSession bool
	// Follower: any node may answer the read, linearizably.
	Follower bool
}

// Changer is a Store whose members can be changed, and whose disks can be lost.
type Changer interface {
	// Changes reports whether the store can have faults of a kind: a change of members or nodes, or
	// a wipe.
	Changes(kind plan.FaultKind) bool
	// Change carries out a change of a node. It returns when it is done, or recorded where the
	// cluster continues by itself. undo, if not nil, reverts it.
	Change(ctx context.Context, f *plan.Fault, id uint64) (undo func(context.Context) error, err error)
	// Wipe kills a node and empties its disk; the next Start lets it rejoin. Rejoined waits until
	// it did.
	Wipe(ctx context.Context, id uint64) error
	Rejoined(ctx context.Context, id uint64) error
}

// Restful is a Store that moves data between its nodes by itself.
type Restful interface {
	// Rest waits until nothing moves and returns what is wrong then. An error says that ctx ended
	// before.
	Rest(ctx context.Context) (verdict.Case, error)
}

// Observer is a Store whose nodes are watched.
type Observer interface {
	// Observed is what was found so far.
	Observed() verdict.Case
	// Said has a line with the last status of each node, for people.
	Said() []string
}

// Tail is the end of a log, for error messages.
func Tail(file string) string { return process.Tail(file) }
