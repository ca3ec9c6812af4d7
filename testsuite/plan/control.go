package plan

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/netsim"
)

// The faults in this file aim at the control plane and at two-phase commit. A cut link stops Raft
// too, so it rarely leaves a working group whose leader has an old table, or whose member the
// placement driver considers dead.

// controlFaults are the kinds of this file, which only sharded plans have.
var controlFaults = []FaultKind{LoseMessages, DelayMessages, ReplayMessages, Outsider, CrashOnTable}

// MessageKinds returns the parameter of a fault that hits messages of these kinds: bit k is set for
// kind k.
func MessageKinds(kinds ...envelope.Kind) (param int64) {
	for _, k := range kinds {
		param |= 1 << k
	}
	return param
}

// hits reports whether a message goes from one node to another, and has one of the fault's kinds.
func (a *ActiveFault) hits(m *netsim.Message) bool {
	return m.From < netsim.FirstClient && m.To < netsim.FirstClient && a.Param&MessageKinds(envelope.KindOf(m.Payload)) != 0
}

// drawMessageKinds draws reports or their responses, which every sharded cluster sends, and some
// other kinds.
func drawMessageKinds(_ *Plan, s *rand.Rand, f *Fault) {
	f.Param = Pick(s, MessageKinds(envelope.KindReport), MessageKinds(envelope.KindReportResponse))
	for _, k := range []envelope.Kind{envelope.KindLevelRequest, envelope.KindReadiness, envelope.KindLeaderCheck, envelope.KindLeaderCheckResponse} {
		if s.IntN(2) == 0 {
			f.Param |= MessageKinds(k)
		}
	}
	if f.Kind.Aim == AtNobody || s.IntN(4) == 0 {
		f.Param |= MessageKinds(envelope.KindAlive, envelope.KindTxn)
	}
}

func needsMessageKinds(f *Fault) error {
	if f.Param <= 1 {
		return errors.New("needs a parameter in which bit k is set for each kind k of messages to hit")
	}
	return nil
}

func needsPartitions(p *Plan, _ *Fault) error {
	if !p.Sharded() {
		return errors.New("needs partitions: other clusters have no partition table and no placement driver")
	}
	return nil
}

// LoseMessages loses the messages from and to the target that have one of the kinds in Param.
var LoseMessages = FaultKind{&kind{
	Name: "lose-messages", Class: ClassNetwork, nodes: 2,
	story: "{node} neither sends nor receives some kinds of messages (bits {param}), for {for}.",
	draw:  drawMessageKinds, check: needsMessageKinds, fair: needsPartitions,
	Begin: func(a *ActiveFault) {
		target := env.NodeID(a.Target)
		a.Tamper = func(m *netsim.Message) {
			if (m.From == target || m.To == target) && a.hits(m) {
				m.Drop = true
				a.Seen++
			}
		}
	},
}}

// lateTimeouts is how many election timeouts a delayed or replayed message is late at most.
const lateTimeouts = 8

// tamperLate calls fn with a random delay for half of the messages that the fault hits.
func (a *ActiveFault) tamperLate(fn func(m *netsim.Message, delay time.Duration)) {
	s := netsim.NewStream(a.Plan.Seed, "late messages", uint64(a.World.Now()))
	a.Tamper = func(m *netsim.Message) {
		if a.hits(m) && s.IntN(2) == 0 {
			fn(m, Between(s, time.Millisecond, min(lateTimeouts*a.Plan.Settings.ElectionTimeout, a.For)))
		}
	}
}

// DelayMessages delays half of the messages that have one of the kinds in Param, on all links.
var DelayMessages = FaultKind{&kind{
	Name: "delay-messages", Class: ClassNetwork, Aim: AtNobody, nodes: 2,
	story: "Some kinds of messages (bits {param}) arrive late, for {for}.",
	draw:  drawMessageKinds, check: needsMessageKinds, fair: needsPartitions,
	Begin: func(a *ActiveFault) {
		a.tamperLate(func(m *netsim.Message, delay time.Duration) {
			m.Delay += delay
			a.Seen++
		})
	},
}}

// ReplayMessages delivers half of the messages that have one of the kinds in Param a second time,
// much later. Their sender and their receiver may have restarted by then. A deaf node gets none.
var ReplayMessages = FaultKind{&kind{
	Name: "replay-messages", Class: ClassNetwork, Aim: AtNobody, nodes: 2,
	story: "Some kinds of messages (bits {param}) arrive again later, for {for}.",
	draw:  drawMessageKinds, check: needsMessageKinds, fair: needsPartitions,
	Begin: func(a *ActiveFault) {
		a.tamperLate(func(m *netsim.Message, delay time.Duration) {
			from, to, payload := m.From, a.World.Process(m.To), slices.Clone(m.Payload)
			a.after(delay, func() {
				if to == nil || a.World.IsBlocked(from, to.ID()) || a.Plan.Deaf(int(to.ID()), false) {
					return
				}
				to.Inject(func(p env.Program) {
					p.Receive(from, payload)
					a.Seen++
				})
			})
		})
	},
}}

// Outsider makes nodes that do not belong to the cluster talk to the target: one that is left over
// from a former cluster with the same name, and those that were removed. If Param is 1, the
// operator also creates a user, so that the table has secrets.
var Outsider = FaultKind{&kind{
	Name: "outsider", Class: ClassNetwork,
	story: "{node} gets messages from removed nodes and from a node of a former cluster, for {for}.",
	draw:  either, fair: needsPartitions,
	Begin: func(a *ActiveFault) { a.Intrude(a) },
}}

// tablePoll is how often CrashOnTable looks at its target.
const tablePoll = time.Millisecond

// CrashOnTable cuts the target's power as soon as it has stored a table that gives it a replica
// which it does not have yet, or else after three quarters of For. The node restarts within an
// election timeout.
var CrashOnTable = FaultKind{&kind{
	Name: "crash-on-table", Class: ClassProcess,
	story: "{node} loses power when it has stored a table that gives it a new replica, or else before {for} have passed.",
	fair:  needsPartitions,
	Begin: func(a *ActiveFault) {
		a.End = func() { a.Revive(a.Target) }
		a.crashOnTable(a.World.Now().Add(a.For * 3 / 4))
	},
}}

func (a *ActiveFault) crashOnTable(latest env.Instant) {
	if a.World.Now() < latest && !a.AwaitsReplica(a.Target) {
		a.after(tablePoll, func() { a.crashOnTable(latest) })
		return
	}
	a.crash(a.Process, netsim.PowerLoss)
	a.after(a.Plan.Settings.ElectionTimeout/2, a.End)
}

// drawControlFaults gives a third of the sharded plans faults of single kinds of messages. They
// last for many report intervals, so that the driver may give up on a node.
func (p *Plan) drawControlFaults(s *rand.Rand) {
	if s.IntN(3) != 0 {
		return
	}
	kinds := bag(s, []FaultKind{LoseMessages, LoseMessages, DelayMessages, ReplayMessages}, 2, 1)
	for range 1 + s.IntN(3) {
		f := Fault{
			At: Between(s, p.HealAt/8, p.HealAt*3/4), For: time.Duration(6+s.IntN(26)) * p.Sharding.ReportEvery,
			Kind: Pick(s, kinds...), Leader: s.IntN(3) == 0,
		}
		if s.IntN(2) == 0 {
			// The time of a fault selects the group whose leader it hits. This selects the driver.
			f.At, f.Leader = f.At.Truncate(time.Duration(p.Sharding.Partitions+1)*time.Microsecond), true
		}
		if !p.aim(s, &f) {
			continue
		}
		p.Faults = append(p.Faults, f)
		if f.Kind.Aim == AtNobody {
			p.drawInterruptions(s, f.At, min(f.At+f.For, p.HealAt))
		}
	}
}

// drawInterruptions restarts nodes and deposes leaders briefly within a period, so that messages
// which are late arrive in a later term, or come from an earlier incarnation.
func (p *Plan) drawInterruptions(s *rand.Rand, from, until time.Duration) {
	timeout := p.Settings.ElectionTimeout
	for range 1 + s.IntN(3) {
		f := Fault{At: from + Between(s, 0, until-from), Kind: Kill, For: Between(s, time.Millisecond, timeout/2)}
		if s.IntN(2) == 0 {
			f.Kind, f.Leader, f.For = Pause, true, timeout+Between(s, timeout/2, 2*timeout)
		}
		if p.aim(s, &f) {
			p.Faults = append(p.Faults, f)
		}
	}
}

// drawStuckMoves lets a node fall silent just as an operator empties another one, in a third of
// such plans. The driver may still choose it as a target, and must then find another.
func (p *Plan) drawStuckMoves(s *rand.Rand) {
	at := slices.IndexFunc(p.Faults, func(f Fault) bool { return f.Kind.empties })
	if at < 0 || p.Lost() > 0 || p.Nodes < 3 || s.IntN(3) != 0 {
		return
	}
	change, h := p.Faults[at], p.Sharding
	other := 1 + (change.Targets[0]+s.IntN(p.Nodes-1))%p.Nodes
	p.Faults = append(p.Faults, Fault{At: change.At, For: h.DeadAfter + 4*h.ReportEvery, Kind: Isolate, Targets: []int{other}})
}

// drawLostDisks wipes a node in some sharded plans, late enough for it to have replicas. Few plans
// would otherwise have a node that rejoins with a new store. In half of them the node's own
// requests to rejoin are lost for a while, so that only the table tells the leaders about that
// store.
func (p *Plan) drawLostDisks(s *rand.Rand) {
	f := Fault{At: Between(s, p.HealAt/4, p.HealAt*3/4), For: Between(s, 10*time.Millisecond, time.Second), Kind: Wipe}
	if s.IntN(6) != 0 || p.emptied() > 0 || !p.aim(s, &f) {
		return
	}
	p.Faults = append(p.Faults, f)
	if s.IntN(2) == 0 {
		p.Faults = append(p.Faults, Fault{
			At: f.At, For: f.For + 12*p.Sharding.ReportEvery, Kind: LoseMessages, Targets: slices.Clone(f.Targets),
			Param: MessageKinds(envelope.KindRejoin),
		})
	}
}

// drawOutsiders gives outsiders to the sharded plans that remove a node, and to a sixth of the
// others.
func (p *Plan) drawOutsiders(s *rand.Rand) {
	if s.IntN(6) != 0 && p.count(func(k FaultKind) bool { return k == Retire }) == 0 {
		return
	}
	f := Fault{At: Between(s, p.HealAt/4, p.HealAt*3/4), For: p.HealAt, Kind: Outsider, Leader: s.IntN(2) == 0}
	if p.aim(s, &f) {
		p.Faults = append(p.Faults, f)
	}
}

// drawTableCrashes gives a sixth of the sharded plans a power loss while the partitions are
// created. In half of them the engine makes a table durable sooner than the log does a new replica.
func (p *Plan) drawTableCrashes(s *rand.Rand) {
	f := Fault{For: min(p.HealAt, 4*p.Settings.ElectionTimeout+4*p.Sharding.ReportEvery), Kind: CrashOnTable}
	if s.IntN(6) != 0 || !p.aim(s, &f) {
		return
	}
	p.Faults = append(p.Faults, f)
	if s.IntN(2) == 0 {
		p.Settings.FlushEvery, p.Disk.FsyncBase = 1, 5*time.Millisecond
	}
}
