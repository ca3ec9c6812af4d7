package attack

import (
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/engine"
	"github.com/holdfastdb/holdfast/attack/internal/extension"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/recovery"
	"github.com/holdfastdb/holdfast/attack/workload"
)

type (
	// Fault is a fault that is injected repeatedly.
	Fault = nemesis.Fault
	// Step is a fault of a script, which is injected once.
	Step = nemesis.ScriptStep
	// Action is a fault that a Go test implements itself.
	Action = nemesis.Action
	// SteadyLoad describes writes that are sent at a fixed rate, whether or not they get responses.
	SteadyLoad = recovery.Load
	// Result is how a run ended.
	Result = engine.Result
	// Progress is the state of a run.
	Progress = engine.Progress
)

// Test describes a cluster, and how to attack it. Start, Client and Workload are required. Commands
// are run by sh. Commands and files may contain the placeholders of package template.
type Test struct {
	// Name is the title of the report, and a part of the name of the run's directory.
	Name string `yaml:"name"`

	// Nodes is the number of nodes. The default is 1.
	Nodes int `yaml:"nodes"`
	// Ports names the ports of each node. The default is one port named client. The run chooses
	// their numbers, unless they are given as in "client=6379", which makes the nodes hosts.
	Ports []string `yaml:"ports"`
	// Init prepares a node's data directory, before its first start and after a wipe.
	Init []string `yaml:"init"`
	// Files are written into each node's data directory after Init.
	Files map[string]string `yaml:"files"`
	// Start are the servers of one node. They must stay in the foreground.
	Start []string `yaml:"start"`
	// Setup runs once, with the placeholders of node 1. Each command is repeated until it succeeds.
	Setup []string `yaml:"setup"`
	// Leader is a command that prints the ID of the leader, or one of its addresses. It is tried
	// with the placeholders of each running node in turn.
	Leader string `yaml:"leader"`
	// Digest is a command that prints a summary of a node's data. At the end of the run, all nodes
	// must print the same. By default, the driver compares the nodes if it can.
	Digest string `yaml:"digest"`
	// Exits are the exits after which a node is started again, as its supervisor would do: statuses
	// such as "exit status 1", or parts of the node's last output.
	Exits []string `yaml:"exits"`
	// Tolerates is the number of nodes that may be down. The default is the largest minority.
	Tolerates *int `yaml:"tolerates"`
	// Network says how the nodes are connected. The default is "hosts" if a port has a number.
	// Otherwise it is "namespace", or "proxy" if the machine has no namespaces and the test is
	// written for proxies too.
	Network cluster.Network `yaml:"network"`
	// Bandwidth limits each direction between two nodes for the whole run, as in "10Mbit". In a
	// cluster of one node, it limits the traffic of the clients.
	Bandwidth string `yaml:"bandwidth"`
	// PortRange has the numbers from which the ports are chosen. The default is "20000-31999".
	PortRange string `yaml:"port-range"`
	// Filesystem says what a power loss may leave: "ext4", which is the default, the stricter
	// "posix", or the kinder "untorn".
	Filesystem string `yaml:"filesystem"`
	// WriteBack is the age at which unsynced changes survive a power loss, as they usually do on
	// Linux after 30 s. Changes from before the workload count as that old. By default none survive
	// for their age.
	WriteBack time.Duration `yaml:"writeback"`

	// Client connects the clients.
	Client   driver.Driver    `yaml:"client"`
	Workload workload.Options `yaml:"workload"`
	// Expect is the consistency level to check. The default is the workload's strongest level.
	Expect string `yaml:"expect"`
	// Clients is the number of clients. The default is two for each node, and at least five.
	Clients int `yaml:"clients"`
	// Rate is the most operations per second of all clients together. The default is 200.
	Rate float64 `yaml:"rate"`
	// Timeout bounds each operation. The default is 2 s.
	Timeout time.Duration `yaml:"timeout"`
	// Load, if it is not nil, runs beside the workload, and the test checks that the server carries
	// it again after the faults.
	Load *SteadyLoad `yaml:"load"`

	Faults []Fault `yaml:"faults"`
	// Script has faults that are injected once each, in order. It takes the place of Faults.
	Script []Step `yaml:"script"`
	// CrashFirstStart crashes a node again and again while it sets up its empty data directory. By
	// default that is done if Faults has kills or power losses, unless WriteBack is set.
	CrashFirstStart *bool `yaml:"crash-first-start"`
	// Patience bounds each wait for a failover, a rejoin or a command. The default is 40 s.
	Patience time.Duration `yaml:"patience"`
	// Serial injects one fault at a time. By default, faults of different parts overlap.
	Serial bool `yaml:"serial"`
	// For is how long the workload runs, unless the faults have to wait for the cluster. The
	// default is 30 s.
	For time.Duration `yaml:"for"`
	// Quiet is the mean time between two faults.
	Quiet time.Duration `yaml:"quiet"`
	// Recovery is the time between the end of the faults and the final reads.
	Recovery time.Duration `yaml:"recovery"`
	// Ready bounds the wait for the cluster to serve, at the start and after the faults. The
	// default is one minute.
	Ready time.Duration `yaml:"ready"`
	// Seed repeats the schedule of the faults, but not the timing of the servers. If it is 0, a
	// seed is chosen at random.
	Seed uint64 `yaml:"seed"`

	// Here is the value of {here}, and the working directory of Setup, Leader and client programs.
	// The default is the current directory. In a file, it is relative to the file's directory.
	Here string `yaml:"here"`
	// Dir is the directory in which the run gets a new directory. The default is "runs".
	Dir string `yaml:"-"`
	// Log receives a line for each event, and Progress the counts once a second. Both may be nil.
	Log      func(line string) `yaml:"-"`
	Progress func(Progress)    `yaml:"-"`

	// source is the file that the test was loaded from, or nil.
	source *source
	// extension is set by Execute.
	extension extension.Extension
}

// withDefaults returns the test with all defaults filled in.
func (t Test) withDefaults() Test {
	t.Name = cmp.Or(t.Name, "test")
	t.Nodes = cmp.Or(t.Nodes, 1)
	if len(t.Ports) == 0 {
		t.Ports = []string{"client"}
	}
	if len(t.portNumbers()) > 0 {
		t.Network = cmp.Or(t.Network, cluster.Hosts)
	}
	if t.Tolerates == nil {
		t.Tolerates = new(max(0, t.Nodes-1) / 2)
	}
	t.Workload.Expect = cmp.Or(t.Expect, t.Workload.Expect)
	t.Clients = cmp.Or(t.Clients, max(5, 2*t.Nodes))
	t.Rate = cmp.Or(t.Rate, 200)
	t.Timeout = cmp.Or(t.Timeout, 2*time.Second)
	t.For = cmp.Or(t.For, 30*time.Second)
	t.Ready = cmp.Or(t.Ready, time.Minute)
	t.Seed = cmp.Or(t.Seed, 1+rand.Uint64N(999_999))
	t.Workload.Seed = t.Seed
	t.PortRange = cmp.Or(t.PortRange, cluster.DefaultPorts.String())
	t.Filesystem = cmp.Or(t.Filesystem, string(disk.Ext4))
	t.Dir = cmp.Or(t.Dir, "runs")
	if t.Load != nil {
		t.Load = new(*t.Load) // The caller's settings stay as they are.
		t.Load.Size = cmp.Or(t.Load.Size, 15)
		t.Load.Timeout = cmp.Or(t.Load.Timeout, t.Timeout)
		t.Load.Within = cmp.Or(t.Load.Within, time.Minute)
	}
	return t
}

func (t *Test) plan() nemesis.Plan {
	_, driverFindsLeader := t.Client.(driver.LeaderFinder)
	p := nemesis.Plan{
		Faults: t.Faults, Nodes: t.Nodes, Tolerates: *t.Tolerates, For: t.For, Quiet: t.Quiet, Patience: t.Patience,
		HasLeader: t.Leader != "" || driverFindsLeader, RequireFailover: t.Leader != "", Reactive: t.Nodes > 1,
		Seed: t.Seed, Overlap: !t.Serial, Series: true,
	}
	if t.Script != nil {
		return p.Scripted(t.Script)
	}
	return p
}

// faults returns the listed faults, or those of the script.
func (t *Test) faults() []Fault {
	if t.Script != nil {
		return nemesis.Plan{}.Scripted(t.Script).Faults
	}
	return t.Faults
}
