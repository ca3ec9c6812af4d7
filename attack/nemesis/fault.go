package nemesis

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
)

// Kind is a kind of fault.
type Kind string

// The kinds of faults.
const (
	Kill        Kind = "kill"
	Pause       Kind = "pause"
	Partition   Kind = "partition"
	Delay       Kind = "delay"
	PowerLoss   Kind = "power-loss"
	Wipe        Kind = "wipe"
	Corrupt     Kind = "corrupt"
	PauseClient Kind = "pause-client"
	SyncError   Kind = "sync-error"
	FullDisk    Kind = "full-disk"
	Clock       Kind = "clock"
	SlowSync    Kind = "slow-sync"
	HangSync    Kind = "hang-sync"
	Throttle    Kind = "throttle"
	Burst       Kind = "burst"
	Stop        Kind = "stop"
	Command     Kind = "command"
)

// Kinds returns all kinds of faults.
func Kinds() []Kind {
	return []Kind{
		Kill, Pause, Partition, Delay, PowerLoss, Wipe, Corrupt, PauseClient, SyncError, FullDisk, Clock, SlowSync, HangSync, Throttle, Burst,
		Stop, Command,
	}
}

// The values of Fault.Mode.
const (
	// A partition stalls or resets connections, or stalls only what goes to or from its nodes.
	modeStall, modeReset, modeInbound, modeOutbound = "stall", "reset", "inbound", "outbound"
	// A crash happens once, again during the recovery, or as often as the nodes recover.
	modeOnce, modeTwice, modeSeries = "once", "twice", "series"
	modeMild, modeSevere            = "mild", "severe"
	modeJump, modeFlicker           = "jump", "flicker"
)

// modes returns the values that Fault.Mode may have for the kind.
func (k Kind) modes() []string {
	switch {
	case k == Partition:
		return []string{modeStall, modeReset, modeInbound, modeOutbound}
	case k.Crashes():
		return []string{modeOnce, modeTwice, modeSeries}
	case k.failsDisk():
		return []string{modeMild, modeSevere}
	case k == Clock:
		return []string{modeJump, modeFlicker}
	}
	return nil
}

// isolates reports whether faults of the kind keep a node from doing its work for as long as they
// last, so that another node has to take over.
func (k Kind) isolates() bool {
	return k == Partition || k == Pause || k == Stop || k == HangSync || k.Crashes()
}

// Damages reports whether faults of the kind destroy data that was synced.
func (k Kind) Damages() bool { return k == Wipe || k == Corrupt }

// Crashes reports whether faults of the kind end a node at a crash point.
func (k Kind) Crashes() bool { return k == Kill || k == PowerLoss }

func (k Kind) failsDisk() bool { return k == SyncError || k == FullDisk }

func (k Kind) delaysSyncs() bool { return k == SlowSync || k == HangSync }

func (k Kind) affectsLinks() bool { return k == Partition || k == Delay || k == Throttle }

func (k Kind) affectsClients() bool { return k == PauseClient || k == Burst }

// CutsPower reports whether faults of the kind are a power loss, or end with one.
func (k Kind) CutsPower() bool { return k == PowerLoss || k.failsDisk() }

// track names the faults that never overlap with those of the kind. All faults that can take a node
// down share a track (NEMESIS-2).
func (k Kind) track() Kind {
	switch k {
	case Partition, Delay, Throttle:
		return Partition
	case Clock, PauseClient, SlowSync, Burst, Command:
		return k
	}
	return Kill
}

// Fault is a fault that a test asks for. It is injected repeatedly. Only Kind is required.
type Fault struct {
	Kind Kind `yaml:"kind"`
	// Nodes selects the nodes: "one", "minority", "majority", "all", "leader", or IDs such as "1"
	// or "1,3". By default each injection chooses among the selections that the test tolerates.
	Nodes string `yaml:"nodes,omitempty"`
	// For is how long the fault lasts each time. By default that varies.
	For time.Duration `yaml:"for,omitempty"`
	// Delay is the latency that the kind Delay adds in each direction, or SlowSync to each sync.
	Delay time.Duration `yaml:"delay,omitempty"`
	// Offset is how far the kind Clock shifts the clock. By default its size and its sign vary.
	Offset time.Duration `yaml:"offset,omitempty"`
	// Bandwidth is the limit of the kind Throttle, such as "500kbit". The default is "1Mbit".
	Bandwidth string `yaml:"bandwidth,omitempty"`
	// Rate is the number of writes per second that the kind Burst adds to the steady load. The
	// default is four times the rate of that load.
	Rate float64 `yaml:"rate,omitempty"`
	// Mode fixes the variant of a fault that has several, such as "reset" for a Partition.
	Mode string `yaml:"mode,omitempty"`
	// Files is a pattern for the names or relative paths of the files that the kind Corrupt damages.
	Files string `yaml:"files,omitempty"`
	// Start is the command with which the kind Stop starts a node from then on, as in an upgrade.
	Start string `yaml:"start,omitempty"`
	// Run is what the kind Command runs for each selected node, and Undo what it runs at its end.
	Run  string `yaml:"run,omitempty"`
	Undo string `yaml:"undo,omitempty"`
	// Action takes the place of Run and Undo in a Go test.
	Action Action `yaml:"-"`
	// Before and After are commands that run for each selected node: before a fault begins, and
	// before it is undone. If Before fails, the injection is skipped.
	Before string `yaml:"before,omitempty"`
	After  string `yaml:"after,omitempty"`
}

// Action is a fault that a Go test implements itself. Env.Node is the selected node.
type Action interface {
	// Do begins the fault. It counts as an effect unless it returns an error.
	Do(ctx context.Context, env driver.Env) error
	// Undo ends the fault. After a successful Do, it is repeated until it succeeds.
	Undo(ctx context.Context, env driver.Env) error
}

// instant reports whether the fault is over as soon as it has been carried out.
func (f *Fault) instant() bool { return f.Kind == Command && f.Undo == "" && f.Action == nil }

// Plan describes the faults of a run.
type Plan struct {
	Faults []Fault
	// Script is set if the plan comes from Scripted, and Faults are its steps.
	Script []ScriptStep
	// Drawn is set if the script comes from Draw. A step then gets another node if no leader is
	// known, and a step that lasts until a failover postpones the later ones.
	Drawn bool
	// Optional are the kinds of faults that need not have an effect in this run.
	Optional []Kind
	// Nodes is the size of the cluster, and Tolerates the number of nodes that may be down.
	Nodes, Tolerates int
	// For is the time in which the faults are injected, and Quiet the mean time between two faults,
	// or 0 for the default.
	For, Quiet time.Duration
	// Pace, unless it is 0, is a factor for the default durations of faults and quiet periods.
	Pace float64
	// HasLeader is set if Target.Leader will be.
	HasLeader bool
	Seed      uint64
	// Messages is set if the network carries messages rather than connections. A partition then
	// drops them, instead of alternating between stalls and resets.
	Messages bool
	// Overlap gives the faults of the network, the nodes, the clocks and the clients a schedule
	// each, and likewise slow syncs and bursts. A plan that destroys data has one schedule anyway,
	// since a cluster that has lost a copy need not survive a second fault.
	Overlap bool
	// Series turns a crash of all nodes into a series of crashes, unless its fault has a duration.
	// Nobody is left to notice how long the nodes are down. It needs Target.Crashes.
	Series bool
	// Reactive makes the faults wait for the cluster (NEMESIS-6). It needs Target.Service.
	Reactive bool
	// RequireFailover makes a reactive run inconclusive if its faults never changed the leader.
	RequireFailover bool
	// Patience bounds each wait for a failover, a rejoin or a command.
	Patience time.Duration
}
