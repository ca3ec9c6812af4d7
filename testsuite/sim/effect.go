package sim

import (
	"slices"

	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// effectsOf counts the effects of a fault so far.
func effectsOf(a *plan.ActiveFault) uint64 {
	if a.Effects != nil {
		return a.Effects()
	}
	return a.Seen
}

// sent is called for each message. One on a link that a fault blocks or delays is an effect of that
// fault.
func (n *nemesis) sent(m *netsim.Message) {
	if m.From < netsim.FirstClient && n.deaf(int(m.To)) {
		m.Drop = true
	}
	at := plan.Link{From: m.From, To: m.To}
	for _, a := range n.active {
		if a.Tamper != nil {
			a.Tamper(m)
		}
		late := a.Late[at]
		m.Delay += late
		if late > 0 || slices.Contains(a.Links, at) && n.world.IsBlocked(m.From, m.To) {
			a.Seen++
		}
	}
}

// count adds a fault's effects to the evidence. A change of members that was done in part counts
// only for its group.
func (n *nemesis) count(a *plan.ActiveFault, effects uint64) {
	n.observer.ended(a, effects)
	if effects > 0 {
		n.effective = append(n.effective, Period{Begin: int64(n.beganAt[a]), End: int64(n.world.Now())})
	}
	if effects > 0 && (a.Kind.Steps == nil || a.Seen > 0) {
		n.evidence.Add(a.Kind.Counter(), 1)
	}
	if group := a.Kind.Group(); group != "" && effects > 0 {
		n.evidence.Add(group, 1)
	}
}

// effectivePeriods returns when the faults that took effect were active. In a plan without faults,
// the whole time until healing counts, with its message loss, delays and load.
func (n *nemesis) effectivePeriods() []Period {
	if len(n.plan.Faults) == 0 {
		return []Period{{End: int64(n.healedAt)}}
	}
	return n.effective
}

// acknowledged is called for each successful operation.
func (n *nemesis) acknowledged() {
	for i, a := range n.active {
		if !slices.ContainsFunc(n.active[:i], func(other *plan.ActiveFault) bool { return other.Kind == a.Kind }) {
			n.served[a.Kind]++
		}
	}
}

// meanwhile adds the number of operations that succeeded while faults of each kind were active.
func (n *nemesis) meanwhile() {
	for i := range n.plan.Faults {
		kind := n.plan.Faults[i].Kind
		n.evidence.Add("operations acknowledged during "+kind.Name, n.served[kind])
		delete(n.served, kind)
	}
}

// recordFirstEffects records the first effect of each fault.
func (n *nemesis) recordFirstEffects() {
	for _, a := range n.active {
		if !n.observer.effective[a] && effectsOf(a) > 0 {
			n.observer.tookEffect(a)
		}
	}
}
