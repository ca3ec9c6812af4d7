package nemesis

import "time"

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
)

// Kinds returns all kinds of faults.
func Kinds() []Kind {
	return []Kind{Kill, Pause, Partition, Delay, PowerLoss, Wipe, Corrupt, PauseClient, SyncError, FullDisk, Clock, SlowSync, HangSync, Throttle, Burst}
}

// damages reports whether faults of the kind destroy data that was synced.
func (k Kind) damages() bool { return k == Wipe || k == Corrupt }

func (k Kind) crashes() bool { return k == Kill || k == PowerLoss }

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
	case Clock, PauseClient, SlowSync, Burst:
		return k
	}
	return Kill
}

// Fault is a fault that a test asks for. It is injected repeatedly. Only Kind is required.
type Fault struct {
	Kind Kind `yaml:"kind"`
	// Nodes selects the nodes: "one", "minority", "majority", "all", "leader", or IDs such as "1"
	// or "1,3". By default each injection chooses among the selections that the test tolerates.
	Nodes string `yaml:"nodes"`
	// For is how long the fault lasts each time. By default that varies.
	For time.Duration `yaml:"for"`
	// Delay is the latency that the kind Delay adds in each direction, or SlowSync to each sync.
	Delay time.Duration `yaml:"delay"`
	// Offset is how far the kind Clock shifts the clock. By default its size and its sign vary.
	Offset time.Duration `yaml:"offset"`
	// Bandwidth is the limit of the kind Throttle, such as "500kbit". The default is "1Mbit".
	Bandwidth string `yaml:"bandwidth"`
	// Rate is the number of writes per second that the kind Burst adds to the steady load. The
	// default is four times the rate of that load.
	Rate float64 `yaml:"rate"`
}

// Plan describes the faults of a run.
type Plan struct {
	Faults []Fault
	// Nodes is the size of the cluster, and Tolerates the number of nodes that may be down.
	Nodes, Tolerates int
	// For is the time in which the faults are injected, and Quiet the mean time between two faults,
	// or 0 for the default.
	For, Quiet time.Duration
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
}
