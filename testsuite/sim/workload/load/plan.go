package load

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Trial is a load and one disturbance.
type Trial struct {
	// Calls is the kind of the calls, and ValueBytes the size of the values that they write.
	Calls      string `json:"calls"`
	ValueBytes int    `json:"value_bytes"`
	// Clients is the number of client processes that share the calls.
	Clients int `json:"clients"`
	// Released makes the clients retry like those of releases without a retry budget.
	Released bool `json:"released,omitempty"`
	// Percent is the ordinary load, as a share of the measured capacity.
	Percent int `json:"percent"`
	// Timeout is the time from the start of a call to its deadline.
	Timeout time.Duration `json:"timeout"`

	Disturbance string `json:"disturbance"`
	// Length is the work in a burst, or the duration of an overload, a stall or an outage. If all
	// machines are slow, it is the time until a leader is killed.
	Length time.Duration `json:"length,omitempty"`
	// Delay is what a slow disk adds to a sync, or a slow link to a round trip. An overload with a
	// delay makes all disks slow.
	Delay time.Duration `json:"delay,omitempty"`
	// Group selects the group whose leader is the victim, modulo the number of groups. Follower
	// selects the node after that leader instead.
	Group    int  `json:"group,omitempty"`
	Follower bool `json:"follower,omitempty"`
	// FastLeader spares the victim when all disks become slow, and does not kill it.
	FastLeader bool `json:"fast_leader,omitempty"`
	// A victim that has to catch up has lost its disk if Wiped is set. With Saturated, the cluster is
	// overloaded until the victim has caught up.
	Wiped     bool `json:"wiped,omitempty"`
	Saturated bool `json:"saturated,omitempty"`
}

// The values of Trial.Calls.
const (
	puts           = "puts"
	putsAndGets    = "puts-and-gets"
	gets           = "gets"
	bulkyGets      = "bulky-gets"
	largePuts      = "large-puts"
	transactions   = "transactions"
	lists          = "lists"
	keyspacePuts   = "keyspace-puts"
	keyspaceRanges = "keyspace-ranges"
)

// The values of Trial.Disturbance.
const (
	burst    = "burst"
	overload = "overload"
	// stall stops the disks of all nodes for a while.
	stall = "stall"
	// outage kills the victim, which restarts later and has to catch up under the load.
	outage = "outage"
	// catchUp is an outage after which the victim competes with the writes for its links.
	catchUp = "catch-up"

	// These faults of the victim last until the end of the trial.
	slowDisk  = "slow-disk"
	slowLinks = "slow-links"
	hungDisk  = "hung-disk"
	hungApply = "hung-apply"
	paused    = "paused"
	// A deaf node receives nothing from other nodes, and a mute one cannot send to them.
	deaf = "deaf"
	mute = "mute"
	// cutLink separates the victim from one other node.
	cutLink = "cut-link"

	allDisksSlow = "all-disks-slow"
	allLinksSlow = "all-links-slow"
	// allEnginesSlow delays each job of the state machines, however small it is. The groups take
	// turns, so a request is delayed by one job of each group.
	allEnginesSlow = "all-engines-slow"
)

var (
	callKinds     = []string{puts, putsAndGets, gets, largePuts, transactions, lists, keyspacePuts, keyspaceRanges}
	slowMachines  = []string{allDisksSlow, allLinksSlow, allEnginesSlow}
	lastingFaults = []string{slowDisk, slowLinks, hungDisk, hungApply, paused, deaf, mute, cutLink}
)

// singleEntry reports whether each call is one small log entry.
func (t *Trial) singleEntry() bool { return t.Calls == puts || t.Calls == keyspacePuts }

func (t *Trial) loadAlone() bool { return t.Disturbance == burst || t.Disturbance == overload }

func (t *Trial) lasting() bool { return slices.Contains(lastingFaults, t.Disturbance) }

func (t *Trial) allSlow() bool { return slices.Contains(slowMachines, t.Disturbance) }

func (t *Trial) hasVictim() bool {
	return t.lasting() || t.allSlow() || t.Disturbance == outage || t.Disturbance == catchUp
}

// The phases that all trials have in common.
const (
	// prepareAt leaves a new cluster the time to create its partitions and to place their leaders.
	prepareAt = 5 * time.Second
	// From saturateAt to steadyAt, each call that ends starts another one.
	saturateAt = 7 * time.Second
	measureAt  = 8 * time.Second
	steadyAt   = 11 * time.Second
	// The calls from baselineAt to disturbAt show the latency of the undisturbed cluster.
	baselineAt = 12 * time.Second
	disturbAt  = 14 * time.Second
	// judgedFor is the length of the period from Trial.recoveredAt on whose calls must succeed.
	judgedFor = 3 * time.Second
	// catchUpTime is what the disturbance catchUp allows. The copies of the victim take up to 15 s of
	// a link, and it falls twice as far behind meanwhile. A quarter of the link is left for that.
	catchUpTime = 2 * time.Minute
)

// drainTime returns how long an ideal store takes for a backlog, beside the ordinary load.
func (t *Trial) drainTime(backlog time.Duration) time.Duration {
	return backlog * 100 / time.Duration(100-t.Percent)
}

// adaptTime returns how long a cluster may take to adapt when all its machines become slow.
func (t *Trial) adaptTime() time.Duration { return 5*time.Second + 20*t.Delay }

// fits reports whether the trial has a burst for which the deadlines leave ample time, in whatever
// order the calls are served.
func (t *Trial) fits() bool {
	return t.Disturbance == burst && t.Timeout >= 2*t.drainTime(t.Length)
}

// recoveredAt returns the time from which on calls must meet their deadlines again.
func (t *Trial) recoveredAt() time.Duration {
	switch {
	case t.Disturbance == burst:
		return disturbAt + 3*t.drainTime(t.Length)
	case t.Disturbance == overload:
		// An ideal store has accepted no more than it can finish within the deadlines.
		return disturbAt + t.Length + 3*t.drainTime(t.Timeout)
	case t.Disturbance == stall || t.Disturbance == outage:
		// Both can end leaderships, so there is a second for elections.
		return disturbAt + t.Length + time.Second + 3*t.drainTime(t.Length*time.Duration(t.Percent)/100)
	case t.Disturbance == catchUp:
		return disturbAt + t.Length + catchUpTime + 3*t.drainTime(t.Timeout)
	case t.allSlow():
		return disturbAt + t.Length + t.adaptTime()
	case t.Disturbance == slowDisk:
		// It takes longer to tell a slow disk from a busy one than to notice a hang.
		return disturbAt + 20*time.Second
	}
	return disturbAt + 10*time.Second
}

// judgeAt returns a time at which all judged calls have ended.
func (t *Trial) judgeAt() time.Duration { return t.recoveredAt() + judgedFor + t.Timeout }

// maxPromisedDelay is the slowness up to which all guarantees hold. Beyond it, a trial requires no
// goodput.
const maxPromisedDelay = 500 * ms

// transferTries is how often a slow cluster is asked to transfer a leadership.
const transferTries = 3

// transferTime returns how long one of those tries may take.
func (t *Trial) transferTime() time.Duration { return time.Second + 8*t.Delay }

func (t *Trial) endAt() time.Duration {
	if t.allSlow() {
		return t.judgeAt() + transferTries*t.transferTime()
	}
	return t.judgeAt()
}

// Workload is the workload of load trials.
var Workload = definition{plan.Section[Trial]{Field: "load_trials", Noun: "load trial", Max: 1}}

type definition struct{ plan.Section[Trial] }

func (definition) Name() string { return "load" }

func (definition) Stage() plan.Stage { return plan.SwarmOnly }

// Draw does nothing, because a trial cannot be added to a plan with faults.
func (definition) Draw(*plan.Plan) {}

// Ensure implements plan.Ensurer. It replaces the whole plan.
func (definition) Ensure(p *plan.Plan) { *p = *Draw(p.Seed, p.Sharded()) }

func (w definition) Validate(p *plan.Plan) error {
	for i, t := range w.Of(p) {
		switch {
		case !slices.Contains(callKinds, t.Calls) && t.Calls != bulkyGets:
			return w.Errorf(i, "calls is %q, but must be %s or one of %v", t.Calls, bulkyGets, callKinds)
		case !t.hasVictim() && !t.loadAlone() && t.Disturbance != stall:
			return w.Errorf(i, "unknown disturbance %q", t.Disturbance)
		case t.Clients < 1 || t.Clients > plan.MaxClients || t.Percent < 1 || t.Percent > 90:
			return w.Errorf(i, "clients must be 1 to %d, and percent 1 to 90", plan.MaxClients)
		case t.ValueBytes < stampBytes || t.ValueBytes > 1<<20:
			return w.Errorf(i, "value_bytes must be between %d and 1 MiB", stampBytes)
		case t.Timeout <= 0 || min(t.Length, t.Delay) < 0 || max(t.Timeout, t.Length, t.Delay) > time.Minute || t.Group < 0:
			return w.Errorf(i, "timeout must be positive, no field negative, and no duration above a minute")
		case p.Costs == plan.Costs{} || len(p.Faults) > 0 || p.HealAt <= t.endAt():
			return w.Errorf(i, "the plan must have costs, no faults, and heal_at after %v", t.endAt())
		case p.Nodes < 3 || p.Sharded() && p.Sharding.Replicas < 3:
			return w.Errorf(i, "each group needs at least 3 replicas")
		}
	}
	return nil
}

// Simplifications implements plan.Simplifier.
func (w definition) Simplifications() []plan.Edit {
	return []plan.Edit{
		w.EditEach("one load client", func(t *Trial) { t.Clients = 1 }),
		w.EditEach("current load clients", func(t *Trial) { t.Released = false }),
	}
}
