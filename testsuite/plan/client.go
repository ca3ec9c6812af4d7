package plan

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
)

// DeafClient drops all that nodes send to client Param.
var DeafClient = FaultKind{&kind{
	Name: "deaf-client", Class: ClassClient, Aim: AtNobody, story: "{client} loses all responses for {for}.",
	Begin: cut,
	Links: func(f *Fault, _, nodes, _ int) (links []Link) {
		for _, from := range others(0, nodes) {
			links = append(links, Link{from, netsim.FirstClient + env.NodeID(f.Param)})
		}
		return links
	},
}}

// DivertClient cuts client Param off from the target, so that it asks other nodes.
var DivertClient = FaultKind{&kind{
	Name: "divert-client", Class: ClassClient, story: "{client} cannot reach node {target} for {for}.",
	draw: func(p *Plan, s *rand.Rand, f *Fault) {
		f.Targets, f.Leader = []int{1 + s.IntN(p.Nodes)}, s.IntN(2) == 0
	},
	Begin: cut,
	Links: func(f *Fault, target, _, _ int) []Link {
		return apart([]env.NodeID{netsim.FirstClient + env.NodeID(f.Param)}, []env.NodeID{env.NodeID(target)})
	},
}}

// SilentClient pauses client Param, perhaps until its sessions expire.
var SilentClient = FaultKind{&kind{
	Name: "silent-client", Class: ClassClient, Aim: AtNobody, story: "{client} is paused for {for}.", Begin: pause,
}}

// CrashClient restarts client Param. Its old sessions remain in the table.
var CrashClient = FaultKind{&kind{
	Name: "crash-client", Class: ClassClient, Aim: AtNobody, story: "{client} crashes and restarts.",
	Begin: func(a *ActiveFault) {
		if a.Process.Paused() {
			a.Process.Resume()
		}
		a.CrashClient(int(a.Param))
		a.Seen++
	},
}}

const (
	// floodBursts is the number of bursts of a flood of sessions. maxFlood bounds its sessions, so
	// that large tables do not take hours.
	floodBursts = 16
	maxFlood    = 512
	// floodable is the largest session table that a flood fills in time.
	floodable = 64
)

// FloodSessions makes client Param open unused sessions, twice as many as the table holds, but at
// most 512. Once the table is full, each evicts the least recently used one.
var FloodSessions = FaultKind{&kind{
	Name: "flood-sessions", Class: ClassClient, Aim: AtNobody, story: "{client} opens more sessions than a table holds, within {for}.",
	draw: func(p *Plan, s *rand.Rand, f *Fault) {
		f.Param = 1 + s.Int64N(int64(p.Clients))
		f.For = max(f.For, p.HealAt/3) // for the table to fill
	},
	fits: func(p *Plan, _ *Fault) bool { return p.Settings.MaxSessions <= floodable },
	Begin: func(a *ActiveFault) {
		burst := min(2*a.Plan.Settings.MaxSessions, maxFlood)/floodBursts + 1
		for i := range floodBursts {
			a.after(a.For*time.Duration(i)/floodBursts, func() { a.OpenSessions(a, burst) })
		}
	},
}}

// strayBursts is how often a stray client asks.
const strayBursts = 8

// StrayClient makes client Param ask all nodes for keys in partitions that do not have them, and as
// a client of another cluster. The nodes must reject these requests.
var StrayClient = FaultKind{&kind{
	Name: "stray-client", Class: ClassClient, Aim: AtNobody,
	story: "{client} asks for keys in the wrong partitions, and as a client of another cluster, for {for}.",
	fair: func(p *Plan, _ *Fault) error {
		if !p.Sharded() {
			return errors.New("needs partitions")
		}
		return nil
	},
	Begin: func(a *ActiveFault) {
		for i := range strayBursts {
			a.after(a.For*time.Duration(i)/strayBursts, func() { a.Stray(int(a.Param)) })
		}
	},
}}

// drawStrays gives some plans with partitions a stray client.
func (p *Plan) drawStrays(s *rand.Rand) {
	if s.IntN(5) != 0 {
		return
	}
	f := Fault{At: Between(s, 0, p.HealAt/2), For: Between(s, p.HealAt/8, p.HealAt/2), Kind: StrayClient, Param: 1 + s.Int64N(int64(p.Clients))}
	p.Faults = append(p.Faults, f)
}
