package cluster

import (
	"net/netip"
	"time"

	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/relay"
)

// MachineDir is the path at which a node on Machines finds its data directory.
const MachineDir = "/data"

// Machines are simulated hosts with their network. They have the names and addresses of the network
// Hosts, and the cluster's own goroutines reach them with package net.
type Machines interface {
	// Boot starts the program of a node.
	Boot(Boot) process.Tree
	// CutPower makes the end of a node's program a power loss, after which its host is silent.
	CutPower(id uint64)
	// Listeners returns the addresses at which a node listens.
	Listeners(id uint64) []netip.AddrPort
	// ShiftClock, Set and Effects have the same meaning as the methods of Cluster.
	ShiftClock(id uint64, offset time.Duration) (reads int64)
	Set(rules map[relay.Link]relay.Rule)
	Effects(link relay.Link) relay.Effects
}

// Boot describes one start of a node on Machines.
type Boot struct {
	ID uint64
	// Commands are those of the node's Program for this start.
	Commands []string
	// Dir is the real path of the data directory. Disk may be nil.
	Dir  string
	Disk *disk.Disk
	Log  *process.Log
	// Accepted is called for each connection to the node, with the node that has opened it.
	Accepted func(from uint64)
}

// spawn starts the processes of a life.
func (c *Cluster) spawn(n *node, l *life, cmd process.Command) (*process.Group, error) {
	if c.cfg.Machines == nil {
		return process.Spawn(cmd)
	}
	boot := Boot{ID: n.ID, Commands: cmd.Shells, Dir: n.Dir, Disk: n.disk, Log: n.log, Accepted: l.noteAccepted}
	return process.Adopt(c.cfg.Machines.Boot(boot)), nil
}
