package nemesis

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/relay"
)

// Nodes are the processes of a cluster, with IDs from 1. A method returns nil only if it took
// effect.
type Nodes interface {
	// Members returns the IDs of all nodes, and Running those whose processes exist, paused or not.
	Members() []uint64
	Running() []uint64
	// Start starts a node that is down. It does not wait until the node serves.
	Start(ctx context.Context, id uint64) error
	// Kill ends a node with SIGKILL.
	Kill(ctx context.Context, id uint64) error
	// Pause stops all processes of a node until Resume or Kill.
	Pause(ctx context.Context, id uint64) error
	Resume(ctx context.Context, id uint64) error
}

// Network is the network between the nodes. *relay.Net implements it.
type Network interface {
	// Set replaces the rules of all links.
	Set(rules map[relay.Link]relay.Rule)
	// Effects returns the total effects so far on some links.
	Effects(links ...relay.Link) relay.Effects
}

// IdleNetwork is a Network whose nodes may be correct without ever talking to each other.
type IdleNetwork interface {
	Network
	// Unused reports whether no node has sent anything to another node. Partitions and delays then
	// need not have had an effect.
	Unused() bool
}

// Power is the power supply of the nodes.
type Power interface {
	// LosePower kills those of the nodes that run, all at once, and leaves the files of all of them
	// as a power loss may. Even with an error, the result lists the nodes that were killed.
	LosePower(ctx context.Context, ids ...uint64) ([]process.PowerLoss, error)
}

// Crashes chooses the moments at which nodes crash.
type Crashes interface {
	// AwaitCrashPoint waits until one of the nodes has stopped at a crash point, or has taken too
	// long to reach one. It returns the site, or "". A kill or a power loss must follow.
	AwaitCrashPoint(ctx context.Context, aim disk.Aim, ids ...uint64) (site string)
	// ArmStart makes the next start of a node that is down stop at a crash point.
	ArmStart(id uint64, aim disk.Aim)
	// Unexplored reports whether a node has sites that an aim has not tried.
	Unexplored(id uint64, aim disk.Aim) bool
	// Serving returns the nodes that have served a client since their last start.
	Serving() []uint64
}

// DiskErrors makes the calls of nodes on their files fail.
type DiskErrors interface {
	// BreakDisk has the meaning of disk.Disk.Break.
	BreakDisk(id uint64, f disk.Failure, patience time.Duration)
	// RepairDisk ends BreakDisk, and returns the number of calls that have failed.
	RepairDisk(id uint64) (failed int)
}

// Syncs delays the syncs of nodes.
type Syncs interface {
	// DelaySyncs has the meaning of disk.Disk.DelaySyncs.
	DelaySyncs(id uint64, delay time.Duration) (end func() (syncs int))
}

// Load is a steady load, whose clients send whether or not they get responses.
type Load interface {
	// Burst adds writes at a rate, or at a default rate if that is 0, for a duration or until ctx
	// ends. It returns their number, without waiting for the responses.
	Burst(ctx context.Context, rate float64, duration time.Duration) (writes int)
}

// Clocks are the wall clocks of the nodes.
type Clocks interface {
	// ShiftClock sets the distance of a node's clock from the true time. It returns how often the
	// node has read a shifted clock so far.
	ShiftClock(id uint64, offset time.Duration) (reads int64)
}

// Disks are the data directories of the nodes. The node must be down.
type Disks interface {
	// Wipe returns a node's directory to its state before the first start. It returns the number of
	// files that it removed.
	Wipe(ctx context.Context, id uint64) (files int, err error)
	// Corrupt flips a bit in one of a node's files, or truncates the file, as the seed chooses. It
	// describes the damage, or returns "" if no file matches the pattern, which may be empty.
	Corrupt(ctx context.Context, id uint64, seed uint64, pattern string) (damage string, err error)
}

// Clients are the clients of a run.
type Clients interface {
	// PauseClient stops one client at the next place where that does harm, and returns its number.
	// It returns 0 if ctx ends before any client has reached such a place.
	PauseClient(ctx context.Context) (client int, resume func(context.Context) error, err error)
}

// Operator does what an administrator would. Its commands may have placeholders for the node.
type Operator interface {
	// RunFor runs a command, and fails unless its exit status is 0.
	RunFor(ctx context.Context, id uint64, command string) error
	// Stop ends a node with SIGTERM. If ctx ends first, it kills the node, which is not graceful.
	Stop(ctx context.Context, id uint64) (graceful bool, err error)
	// Upgrade replaces the command with which a node is started.
	Upgrade(id uint64, command string) error
	// EnvOf returns the environment for an Action on a node.
	EnvOf(id uint64) driver.Env
}

// Service is what the clients know about the cluster.
type Service interface {
	// Primaries returns the nodes that take the writes of the keys in use, beginning with that of the
	// newest write, and how often another node has taken over such keys. It returns neither if
	// several nodes take the writes of one key.
	Primaries() (ids []uint64, failovers int)
	// Watch follows the keys after a fault that has isolated some nodes at a time.
	Watch(nodes []uint64, since time.Time) Outage
	// WroteSince reports whether a write that was sent after a time has been acknowledged.
	WroteSince(time.Time) bool
	// Writes returns the number of acknowledged writes so far.
	Writes() int
	// Rejoining returns the nodes that have been started again, and do not serve yet.
	Rejoining() []uint64
	// Dead reports whether all nodes have exited by themselves, and nothing will start them again.
	Dead() bool
}

// Outage follows the keys that a fault may have made unavailable.
type Outage interface {
	// Unserved returns the keys of which no other node has acknowledged a write since the fault. The
	// outage is over if there are none, and some write has been acknowledged.
	Unserved() (keys []string, over bool)
	// End stops following the keys. It reports whether a write has failed, or has been answered by
	// a node of the fault.
	End() (felt bool)
}

// Witness is told when faults begin and end.
type Witness interface {
	// Opened is called at the origin of the plan's times.
	Opened()
	// Began is called just before a step takes effect, with what the step does. Ended is called
	// after it was undone.
	Began(s Step, description string)
	Ended(s Step)
	// Healed is called after all faults were undone.
	Healed()
}

// Target is what faults are applied to. A part is nil if the system does not have it.
type Target struct {
	Nodes      Nodes
	Network    Network
	Power      Power
	Disks      Disks
	Clients    Clients
	Crashes    Crashes
	DiskErrors DiskErrors
	Clocks     Clocks
	Syncs      Syncs
	Load       Load
	Operator   Operator
	Service    Service
	Witness    Witness
	// Leader asks some nodes in turn for the leader. It returns 0 if they know none at present.
	Leader func(ctx context.Context, ask []uint64) (uint64, error)
	// FirstLeader is the leader before the first fault, or 0 if it is not known.
	FirstLeader uint64
}
