package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
)

// Nemesis is what faults need of a run, beyond what netsim does to processes.
type Nemesis interface {
	Node(number int) *netsim.Process
	// Active are the active faults, in the order in which they began.
	Active() []*ActiveFault
	// Revive restarts a node that is down or stopped serving, except those that stay dead.
	Revive(node int)
	// Wipe deletes the disk of a node that is down.
	Wipe(node int)
	CrashClient(client int)
	// OpenSessions makes the client open sessions that nobody uses. Each one beyond a full table is
	// an effect.
	OpenSessions(a *ActiveFault, count int)
	// Stray makes the client ask for what the nodes must reject. Each rejection is an effect.
	Stray(client int)
	// Join starts the target, a spare node, and waits until the cluster knows it. Manage requests
	// changes of nodes, one after the other, until each is recorded. Each success is an effect.
	Join(a *ActiveFault)
	Manage(a *ActiveFault, requests ...*kvpb.ManageNodeRequest)
	// SetReplicas requests a number of replicas until it is recorded, which is the effect.
	SetReplicas(a *ActiveFault)
	// OrderDestruction orders the target repeatedly to destroy its replicas, in the name of a node
	// that must not. Each order that it receives is an effect.
	OrderDestruction(a *ActiveFault)
	// Intrude repeatedly passes the target the messages of nodes that do not belong to the cluster.
	// Each delivery is an effect.
	Intrude(a *ActiveFault)
	// AwaitsReplica reports whether a node has stored a table that gives it a replica of a group of
	// which its log has no record yet.
	AwaitsReplica(node int) bool
}

// ActiveFault is an active fault of a simulated run.
type ActiveFault struct {
	*Fault
	Nemesis
	Plan  *Plan
	World *netsim.World
	// Target is the node that it hits, 0 if there is no single one. Process is the target's or the
	// client's.
	Target  int
	Process *netsim.Process

	// FaultKind.Begin sets what follows. End ends the fault; it may be nil.
	End func()
	// Effects counts the effects so far, without those that may have other causes; nil: Seen counts
	// them.
	Effects func() uint64
	// Seen counts the effects that were noticed as they happened.
	Seen uint64
	// Links are the directions that it blocks: each message sent there is an effect. Late delays
	// the messages of other links, which is an effect too.
	Links []Link
	Late  map[Link]time.Duration
	// Tamper, if not nil, is called for each message when it is sent, and may drop or delay it.
	Tamper func(*netsim.Message)
	// cuts: Links are cut, and not only clogged.
	cuts bool
	// Idle: it does nothing. Over: it has ended.
	Idle, Over bool
}

// after schedules an event, unless the fault has ended by then.
func (a *ActiveFault) after(d time.Duration, do func()) {
	a.World.After(d, func() {
		if !a.Over {
			do()
		}
	})
}

// arrange shuffles a list by the fault's parameter. The order of the others stays when an item is
// removed.
func arrange[T any](a *ActiveFault, list []T, purpose string, ids func(T) []uint64) {
	turn := func(item T) uint64 { return netsim.Derive(uint64(a.Param), purpose, ids(item)...) }
	slices.SortFunc(list, func(x, y T) int { return cmp.Compare(turn(x), turn(y)) })
}

func byNumber(number int) []uint64 { return []uint64{uint64(number)} }
