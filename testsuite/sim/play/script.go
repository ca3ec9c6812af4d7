package play

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Limits of a script. They bound the work of a run.
const (
	MaxLength  = 2 * time.Minute
	MaxActions = 500
	// MaxText is the length of a key or value in bytes.
	MaxText = 200
	// maxOperations and maxFaults bound plans that are not made of actions.
	maxOperations = 2000
	maxFaults     = 500
	// maxSeed is the largest integer that JavaScript represents exactly.
	maxSeed = 1<<53 - 1
)

// Cluster names the kind of cluster that a script begins with.
type Cluster string

// The clusters.
const (
	// Group is three nodes that form one Raft group.
	Group Cluster = "group"
	// Partitions is five nodes and a spare one, with four partitions of three replicas.
	Partitions Cluster = "partitions"
	// Drawn and DrawnPartitions draw everything from the seed, as `holdfast sim run` does.
	Drawn           Cluster = "drawn"
	DrawnPartitions Cluster = "drawn-partitions"
	// Planned is the cluster of Script.Plan.
	Planned Cluster = "plan"
)

// Script is a cluster and what a person does with it.
type Script struct {
	Cluster Cluster `json:"cluster"`
	// Seed is for all random numbers of the run.
	Seed uint64 `json:"seed"`
	// Actions are sorted by time.
	Actions []Action `json:"actions,omitempty"`
	// Plan is a plan file, for the cluster Planned. It is text, since JavaScript would round its
	// numbers.
	Plan string `json:"plan,omitempty"`
}

// Action is one thing that a person does.
type Action struct {
	At int64 `json:"at"`
	Do Do    `json:"do"`
	// Node is the node that it is done to.
	Node int `json:"node,omitempty"`
	// Key and Value are for Write, Read and Delete.
	Key   string `json:"key,omitempty"`
	Value string `json:"value,omitempty"`
	// Seed is for Trouble.
	Seed uint64 `json:"seed,omitempty"`
}

// Do is a kind of action.
type Do string

// The kinds of actions.
const (
	// Cut cuts a node off from the other nodes, but not from clients, until Reconnect.
	Cut       Do = "cut"
	Reconnect Do = "reconnect"
	// Kill ends the process of a node until Restart.
	Kill    Do = "kill"
	Restart Do = "restart"
	// Slow makes each write to the node's log take slowBy longer, until Normal.
	Slow   Do = "slow"
	Normal Do = "normal"
	// Drain moves all replicas off a node, until Undrain. Join starts the spare node. Both need
	// partitions.
	Drain   Do = "drain"
	Undrain Do = "undrain"
	Join    Do = "join"
	// Write, Read and Delete are requests of the client.
	Write  Do = "write"
	Read   Do = "read"
	Delete Do = "delete"
	// Trouble draws faults and requests from Seed, for the next randomFaultsPeriod.
	Trouble Do = "trouble"
)

// slowBy is in milliseconds.
const slowBy = 250

// begin maps an action to the fault that it begins, and end maps an action to the action that it
// undoes.
var (
	begin = map[Do]plan.Fault{
		Cut:   {Kind: plan.Isolate, Param: 1},
		Kill:  {Kind: plan.Kill},
		Slow:  {Kind: plan.SlowDisk, Param: slowBy},
		Drain: {Kind: plan.Drain},
		Join:  {Kind: plan.Join},
	}
	end = map[Do]Do{Reconnect: Cut, Restart: Kill, Normal: Slow, Undrain: Drain}
)

// check returns an error if an action is not valid in a plan.
func (a *Action) check(p *plan.Plan) error {
	fault, begins := begin[a.Do]
	switch {
	case begins && fault.Kind.Sharded && !p.Sharded():
		return fmt.Errorf("%q needs a cluster with partitions", a.Do)
	case a.Do == Join && (a.Node <= p.Nodes || a.Node > p.Machines()):
		return fmt.Errorf("node %d is not a spare node", a.Node)
	case (begins || end[a.Do] != "") && (a.Node < 1 || a.Node > p.Machines()):
		return fmt.Errorf("there is no node %d, use 1 to %d", a.Node, p.Machines())
	case begins || end[a.Do] != "":
		return nil
	case a.Do == Trouble:
		return checkSeed(a.Seed)
	case a.Do != Write && a.Do != Read && a.Do != Delete:
		return fmt.Errorf("the action %q is not known", a.Do)
	case a.Key == "":
		return fmt.Errorf("the key is empty, enter one")
	case len(a.Key) > MaxText || len(a.Value) > MaxText:
		return fmt.Errorf("a key or value is longer than %d bytes, use a shorter one", MaxText)
	case a.Do == Write && strings.HasPrefix(a.Value, "final-"):
		return fmt.Errorf("values that begin with \"final-\" are written by the last check, use another one")
	}
	return nil
}

func checkSeed(seed uint64) error {
	if seed > maxSeed {
		return fmt.Errorf("the seed %d is too large, use one up to %d", seed, uint64(maxSeed))
	}
	return nil
}
