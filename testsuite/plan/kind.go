package plan

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
)

// FaultKind is a kind of fault. Each kind is a single value that defines how such faults are drawn,
// validated, injected, ended, counted and described. The lists in faults.go determine which plans
// have it.
type FaultKind struct{ *kind }

type kind struct {
	// Name is the name in plans, events and evidence.
	Name  string
	Class Class
	// Aim is what Fault.Targets are.
	Aim Aim
	// Loses: the target may lose its copy of the data, or stay down.
	Loses bool
	// Sharded: it is a change for clusters with partitions; other changes are for unsharded ones.
	Sharded bool
	// empties: the target has no replicas afterwards.
	empties bool
	// always: it can have an effect in every plan, so Group is "".
	always bool
	// nodes is the minimum number of nodes, without spare ones.
	nodes int
	// story is what Fault.Describe returns.
	story string

	// draw draws the parameter, and may change what was drawn before. fits is whether the fault can
	// have an effect in the plan. nil: it always does, without a parameter.
	draw func(p *Plan, s *rand.Rand, f *Fault)
	fits func(p *Plan, f *Fault) bool
	// check returns why a fault cannot be carried out, fair why a correct cluster may not survive
	// it.
	check func(f *Fault) error
	fair  func(p *Plan, f *Fault) error

	// Links are the directions that the fault blocks, given the numbers of nodes and clients; may
	// be nil.
	Links func(f *Fault, target, nodes, clients int) []Link
	// Begin carries out the fault in a simulated run. Changes of members have Steps instead.
	Begin func(a *ActiveFault)
	Steps func(m Members, f *Fault, target int) []Step
}

// Aim is what the targets of a fault are.
type Aim int

const (
	// AtNode hits the first target, or the leader.
	AtNode Aim = iota
	// AtNodes hits all targets, with the leader in place of the first.
	AtNodes
	// AtPair hits the first target, or the leader, and the second.
	AtPair
	// AtNobody has no targets. A fault of a client names it by its parameter.
	AtNobody
)

// Class is a group of kinds that hit the same part of the system.
type Class string

// The classes of faults.
const (
	ClassProcess Class = "process"
	ClassNetwork Class = "network"
	// ClassSpeed makes disks, jobs and processes slow, or stops them.
	ClassSpeed Class = "speed"
	ClassClock Class = "clock"
	// ClassDisk makes disks fail, and lose or change what they hold. A node may stop serving under
	// it.
	ClassDisk Class = "disk"
	// ClassMembers changes members, leaders and nodes.
	ClassMembers Class = "members"
	ClassClient  Class = "client"
	// ClassQuirk is Quirks, which are no faults.
	ClassQuirk Class = "quirk"
)

// Classes lists the classes that kinds of faults are of.
func Classes() []Class {
	return []Class{ClassProcess, ClassNetwork, ClassSpeed, ClassClock, ClassDisk, ClassMembers, ClassClient}
}

// KindOf returns the kind with a name, or the zero value.
func KindOf(name string) FaultKind {
	for _, k := range Kinds() {
		if k.Name == name {
			return k
		}
	}
	return FaultKind{}
}

func (k FaultKind) String() string {
	if k.kind == nil {
		return ""
	}
	return k.Name
}

// MarshalText implements encoding.TextMarshaler by the name.
func (k FaultKind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (k *FaultKind) UnmarshalText(name []byte) error {
	*k = KindOf(string(name))
	if k.kind == nil {
		return fmt.Errorf("the kind of fault %q is not known", name)
	}
	return nil
}

// Changes reports whether the kind is a change of members, of the leader, or of nodes, which lasts
// until it is done.
func (k FaultKind) Changes() bool { return k.Class == ClassMembers }

// Counter names the counter of effects.
func (k FaultKind) Counter() string { return "fault " + k.Name + " took effect" }

// RequiredCounter names the counter that must be positive in a conclusive run with this kind.
func (k FaultKind) RequiredCounter() string { return cmp.Or(k.Group(), k.Counter()) }

// Group names a counter that several kinds share, because each often has nothing to do: a change
// that is already made, an empty disk, an idle lane. It is "" for other kinds.
func (k FaultKind) Group() string {
	switch {
	case k.always:
		return ""
	case k.Class == ClassMembers && k.Sharded:
		return "changes of nodes took effect"
	case k.Class == ClassMembers:
		return "changes of members and leaders took effect"
	case k.Class == ClassClient:
		return "client faults took effect"
	case k.Class == ClassDisk:
		return "disk faults took effect"
	case k.Class == ClassSpeed:
		return "slow lanes took effect"
	}
	return ""
}

// Requirements returns what a conclusive run must show: that each fault kind, or one kind of its
// Group, took effect. Many runs together show that every kind of a group works. It also creates the
// counters, so that a kind without effect appears in the evidence.
func Requirements(faults []Fault, e *verdict.Evidence) []verdict.Requirement {
	var out []verdict.Requirement
	for i := range faults {
		kind := faults[i].Kind
		name := kind.RequiredCounter()
		e.Add(kind.Counter(), 0)
		e.Add(name, 0)
		if !slices.ContainsFunc(out, func(q verdict.Requirement) bool { return q.Counter == name }) {
			out = append(out, verdict.Requirement{Counter: name, AtLeast: 1, Because: fmt.Sprintf("the plan has faults of kind %s", kind)})
		}
	}
	return out
}

// GroupIndex selects the group whose leader a fault hits, among a number of groups.
func (f *Fault) GroupIndex(groups int) int { return int(f.At/time.Microsecond) % groups }

// Hits are the nodes, ascending, that a fault hits, given its first target or the leader.
func (f *Fault) Hits(target int) []int {
	switch {
	case f.Kind.Aim == AtNodes:
		nodes := slices.Clone(f.Targets)
		if f.Leader && !slices.Contains(nodes, target) {
			nodes[0] = target
		}
		slices.Sort(nodes)
		return nodes
	case target != 0:
		return []int{target}
	}
	return nil
}

// Describe returns a sentence about what a fault does to the node that it hits.
func (f *Fault) Describe(target int) string {
	second := 0
	if len(f.Targets) > 1 {
		second = f.Targets[1]
	}
	nodes := strings.Trim(strings.ReplaceAll(fmt.Sprint(f.Hits(target)), " ", ", "), "[]")
	first, param := strconv.Itoa(target), strconv.FormatInt(f.Param, 10)
	story := f.Kind.story
	for _, r := range [][2]string{
		{"{node}", "Node " + first},
		{"{nodes}", "Nodes " + nodes},
		{"{client}", "Client " + param},
		{"{target}", first},
		{"{second}", strconv.Itoa(second)},
		{"{param}", param},
		{"{for}", f.For.String()},
	} {
		story = strings.ReplaceAll(story, r[0], r[1])
	}
	return story
}
