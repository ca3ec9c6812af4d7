package nemesis

import (
	"cmp"
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/disk"
)

const (
	defaultQuiet = 2 * time.Second
	// By default a fault lasts between shortFault and longFault.
	shortFault = time.Second
	longFault  = 5 * time.Second
	// In a run shorter than fullRun, the defaults above shrink in proportion, but not below
	// shortest.
	fullRun  = 15 * time.Second
	shortest = 250 * time.Millisecond
	// By default the latency of a Delay is between lowLatency and highLatency.
	lowLatency  = 20 * time.Millisecond
	highLatency = 200 * time.Millisecond
	// By default the delay of a SlowSync is between lowSyncDelay and highSyncDelay.
	lowSyncDelay  = 50 * time.Millisecond
	highSyncDelay = 500 * time.Millisecond
	// defaultBandwidth is the limit of a Throttle.
	defaultBandwidth = "1Mbit"
	// By default the offset of a Clock is between lowOffset and highOffset.
	lowOffset  = 100 * time.Millisecond
	highOffset = 5 * time.Minute
	// A single node has no peer to wait for, so its crashes and disk errors come after singleQuiet,
	// and its disk errors last about as long. The same goes for its kills if there are power losses,
	// which can leave the same states and more.
	singleQuiet = 500 * time.Millisecond
	// Commands follow each other closely, so that other faults fall into them.
	commandQuiet = 500 * time.Millisecond
	// In a run of at least longRun, a node is sometimes absent for longAbsence, so that it falls too
	// far behind for the log. Such faults take at most one of longShare parts of the time.
	longRun     = 90 * time.Second
	longAbsence = 30 * time.Second
	longShare   = 3
)

// Step is one injection of a fault.
type Step struct {
	// Fault is the index in Plan.Faults.
	Fault int
	Kind  Kind
	// The step begins at At, after a quiet period of Quiet, and lasts For.
	Quiet, At, For time.Duration
	// Nodes are the selected nodes. If Leader is set, the leader is selected when the step begins,
	// and Nodes has the node to select if there is no leader. It is empty if only the leader will
	// do.
	Nodes  []uint64
	Leader bool
	// Bridge is a node that both sides of a partition still reach, or 0.
	Bridge uint64
	// Mode is as in Fault. It is empty for a crash that may or may not be repeated in the recovery.
	Mode string
	// Delay is the latency of a Delay, a SlowSync or a HangSync.
	Delay time.Duration
	// Bandwidth is the limit of a Throttle.
	Bandwidth string
	// Seed chooses the damage of a Corrupt.
	Seed uint64
	// Offset is the shift of a Clock.
	Offset time.Duration
	// First is set for the first injection of a fault, and Opening if a later fault of the schedule
	// has yet to be injected for the first time.
	First, Opening bool
	// Long is set if For counts from the end of a long absence of the node.
	Long bool
	// Held is set if For counts from a failover. That is decided when the step begins.
	Held bool
	// released, if it is not nil, is called when the wait for that failover has ended.
	released func()
}

func (s Step) series() bool { return s.Mode == modeSeries }

// tracks returns the indexes of the faults in each schedule.
func (p Plan) tracks() (tracks [][]int) {
	overlap := p.Overlap && !slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind.Damages() })
	for i, f := range p.Faults {
		at := slices.IndexFunc(tracks, func(t []int) bool {
			return !overlap || p.Faults[t[0]].Kind.track() == f.Kind.track() && f.Kind != Command
		})
		if at < 0 {
			at, tracks = len(tracks), append(tracks, nil)
		}
		tracks[at] = append(tracks[at], i)
	}
	return tracks
}

// needed returns the shortest time in which each fault can be injected once.
func (p Plan) needed() (longest time.Duration) {
	for _, track := range p.tracks() {
		longest = max(longest, p.neededBy(track))
	}
	return longest
}

func (p Plan) neededBy(track []int) (sum time.Duration) {
	for _, i := range track {
		sum += cmp.Or(p.Quiet, shortest) + cmp.Or(p.Faults[i].For, shortest)
	}
	return sum
}

// Schedules returns the schedules that run side by side (NEMESIS-1). Each has its faults in the
// order in which they are listed, and then in shuffled rounds while they fit. An invalid plan has
// none.
func (p Plan) Schedules() (all []iter.Seq[Step]) {
	if p.Validate() != nil {
		return nil
	}
	if p.Script != nil {
		return append(all, slices.Values(p.scriptSteps()))
	}
	for _, track := range p.tracks() {
		all = append(all, func(yield func(Step) bool) {
			s := newScheduler(p, track)
			var now time.Duration
			for round := s.firstRound(); ; round = s.laterRound() {
				for _, step := range round {
					step.At = now + step.Quiet
					if left := p.For - step.At; p.Faults[step.Fault].For == 0 && left >= s.scaled(shortFault) {
						step.For = min(step.For, left)
					}
					now = step.At + step.For
					if now > p.For || !yield(step) {
						return
					}
				}
			}
		})
	}
	return all
}

// Calm returns the time before the first fault.
func (p Plan) Calm() time.Duration {
	calm := p.For
	for _, steps := range p.Schedules() {
		for s := range steps {
			calm = min(calm, cmp.Or(s.At, s.Quiet))
			break
		}
	}
	return calm
}

// scheduler draws the steps of one track of a valid plan.
type scheduler struct {
	plan  Plan
	track []int
	rand  *rand.Rand
	// victims is the order in which wipes and corruptions choose nodes. It is the same throughout
	// the run, because the cluster may never repair the damage (NEMESIS-2).
	victims []uint64
	// For each fault, drawn counts its steps so far, and unused has the selections that are to come
	// before any is repeated.
	drawn  []int
	unused [][]selection
	// absences counts the steps that could have been long, and long those that are.
	absences, long int
}

func newScheduler(p Plan, track []int) *scheduler {
	s := &scheduler{
		plan: p, track: track, rand: rand.New(rand.NewPCG(p.Seed, 0x6e656d65736973+uint64(track[0]))),
		drawn: make([]int, len(p.Faults)), unused: make([][]selection, len(p.Faults)),
	}
	s.victims = shuffled(s.rand, nodeIDs(p.Nodes))
	return s
}

func shuffled[T any](r *rand.Rand, list []T) []T {
	r.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

// scaled adapts a default duration to the length of the run.
func (s *scheduler) scaled(d time.Duration) time.Duration {
	factor := cmp.Or(s.plan.Pace, 1) * min(1, float64(s.plan.For)/float64(fullRun))
	return max(shortest, time.Duration(float64(d)*factor))
}

func (s *scheduler) between(low, high time.Duration) time.Duration {
	return (low + time.Duration(s.rand.Int64N(int64(high-low)+1))).Round(time.Millisecond)
}

// firstRound returns a step for each fault. If necessary, it shortens the durations that the plan
// leaves open until the round fits, if possible with a tenth of the run to spare for slow restarts.
func (s *scheduler) firstRound() (round []Step) {
	p := s.plan
	var total time.Duration
	for i, fault := range s.track {
		round = append(round, s.draw(fault))
		round[i].First = true
		round[i].Opening = i < len(s.track)-1
		total += round[i].Quiet + round[i].For
	}
	available := p.For - p.For/10
	if total <= available {
		return round
	}
	var excess time.Duration
	for _, step := range round {
		excess += max(0, step.Quiet-cmp.Or(p.Quiet, shortest)) + step.For - cmp.Or(p.Faults[step.Fault].For, shortest)
	}
	keep := min(1, max(0, float64(available-p.neededBy(s.track)))/float64(max(1, excess)))
	shrink := func(d, least time.Duration) time.Duration {
		return min(d, least+time.Duration(float64(max(0, d-least))*keep).Truncate(time.Millisecond))
	}
	for i, step := range round {
		round[i].Quiet = shrink(step.Quiet, cmp.Or(p.Quiet, shortest))
		round[i].For = shrink(step.For, cmp.Or(p.Faults[step.Fault].For, shortest))
	}
	return round
}

func (s *scheduler) laterRound() (round []Step) {
	for _, i := range s.rand.Perm(len(s.track)) {
		round = append(round, s.draw(s.track[i]))
	}
	return round
}

// draw returns the next step of a fault, without its time.
func (s *scheduler) draw(i int) Step {
	f := s.plan.Faults[i]
	quiet := cmp.Or(s.plan.Quiet, s.scaled(defaultQuiet))
	step := Step{
		Fault: i, Kind: f.Kind,
		Quiet: s.between(quiet-quiet/4, quiet+quiet/4),
		For:   cmp.Or(f.For, s.between(s.scaled(shortFault), s.scaled(longFault))),
	}
	switch f.Kind {
	case Partition:
		// The selections come in a fixed order, and each one alternates between stalls and resets.
		// So all combinations are tried before any is repeated. Every third round is one-way.
		selections, _ := s.plan.selections(f) // The plan is valid.
		round, place := s.drawn[i]/len(selections), s.drawn[i]%len(selections)
		step.Mode = []string{modeStall, modeReset}[(round%3+place)%2]
		if round%3 == 2 && !s.plan.Messages && selections[place].shape != all {
			step.Mode = []string{modeInbound, modeOutbound}[(round/3+place)%2]
		}
	case Delay:
		step.Delay = cmp.Or(f.Delay, s.between(lowLatency, highLatency))
	case SlowSync:
		step.Delay = cmp.Or(f.Delay, s.between(lowSyncDelay, highSyncDelay))
	case HangSync:
		step.Delay = disk.Forever
	case Throttle:
		step.Bandwidth = cmp.Or(f.Bandwidth, defaultBandwidth)
	case Corrupt:
		step.Seed = s.rand.Uint64()
	case SyncError:
		step.Mode = []string{modeSevere, modeMild}[s.drawn[i]%2]
	case FullDisk:
		step.Mode = []string{modeMild, modeMild, modeSevere}[s.drawn[i]%3]
	case Clock:
		// All orders of magnitude are equally likely. The clock is behind, ahead and flickering in turn.
		size := float64(lowOffset) * math.Pow(float64(highOffset/lowOffset), s.rand.Float64())
		step.Offset, step.Mode = time.Duration(size).Round(time.Millisecond), modeJump
		if s.drawn[i]%3 == 2 && f.Offset == 0 {
			step.Mode = modeFlicker
		}
		if s.drawn[i]%2 == 0 {
			step.Offset = -step.Offset
		}
		step.Offset = cmp.Or(f.Offset, step.Offset)
	}
	if f.instant() {
		step.For = cmp.Or(f.For, shortest)
		step.Quiet = cmp.Or(s.plan.Quiet, s.between(commandQuiet/2, commandQuiet*3/2))
	}
	if f.Kind.Crashes() && (f.Before != "" || f.After != "" || s.plan.Script != nil) {
		step.Mode = modeOnce
	}
	step.Mode = cmp.Or(f.Mode, step.Mode)
	if !f.Kind.affectsClients() {
		s.aim(&step, s.nextSelection(i))
	}
	if s.plan.Series {
		s.hasten(&step)
	}
	if s.plan.Reactive {
		s.prolong(&step)
	}
	s.drawn[i]++
	return step
}

// prolong makes every second absence of a single node a long one, as far as the run has time.
func (s *scheduler) prolong(step *Step) {
	p := s.plan
	open := p.Faults[step.Fault].For == 0 && s.drawn[step.Fault] > 0
	if !open || p.For < longRun || step.Leader || len(step.Nodes) != 1 || !p.mayFailOver(*step) {
		return
	}
	s.absences++
	if s.absences%2 == 1 && time.Duration(s.long+1)*longAbsence <= p.For/longShare {
		s.long++
		step.Long = true
	}
}

// mayFailOver reports whether a step isolates its nodes completely, and leaves enough others.
func (p Plan) mayFailOver(s Step) bool {
	few := p.Nodes > 1 && len(s.Nodes) < p.Nodes && len(s.Nodes) <= p.Tolerates
	return few && s.Kind.isolates() && s.Bridge == 0 && !s.oneWay() && !s.series()
}

// hasten makes room for more crashes in a step, as far as the plan leaves its times open.
func (s *scheduler) hasten(step *Step) {
	p, open := s.plan, s.plan.Faults[step.Fault].For == 0
	if open && step.Kind.Crashes() && step.Mode == "" && len(step.Nodes) == p.Nodes {
		step.Mode = modeSeries
		step.For = s.between(s.scaled(longFault*2/3), s.scaled(longFault))
	}
	if p.Nodes > 1 || !step.Kind.Crashes() && !step.Kind.failsDisk() {
		return
	}
	// The first life stays long, so that the node gets to its rarer calls.
	if first := step.Fault == s.track[0] && s.drawn[step.Fault] == 0; p.Quiet == 0 && !first {
		step.Quiet = min(step.Quiet, singleQuiet)
	}
	if open && (step.Kind.failsDisk() || step.Kind == Kill && p.losesPowerAnywhere()) {
		step.For = min(step.For, s.between(singleQuiet, 2*singleQuiet))
	}
}

// losesPowerAnywhere reports whether the plan has a power loss that is not limited to some nodes.
func (p Plan) losesPowerAnywhere() bool {
	return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == PowerLoss && f.Nodes == "" })
}

func (s *scheduler) nextSelection(i int) selection {
	if len(s.unused[i]) == 0 {
		s.unused[i], _ = s.plan.selections(s.plan.Faults[i]) // The plan is valid.
		if s.drawn[i] > 0 && s.plan.Faults[i].Kind != Partition {
			shuffled(s.rand, s.unused[i])
		}
	}
	next := s.unused[i][0]
	s.unused[i] = s.unused[i][1:]
	return next
}

// aim sets the nodes of a step.
func (s *scheduler) aim(step *Step, sel selection) {
	order := s.victims
	switch {
	case s.plan.Faults[step.Fault].Start != "": // An upgrade takes the nodes in turn.
		next := s.drawn[step.Fault] % len(order)
		order = slices.Concat(order[next:], order[:next])
	case !step.Kind.Damages():
		order = shuffled(s.rand, slices.Clone(order))
	}
	step.Leader = sel.shape == leader
	if s.plan.Faults[step.Fault].Nodes != string(leader) || s.plan.Drawn {
		step.Nodes = sel.choose(order, s.plan.Tolerates)
	}
	if sel.shape == bridge {
		step.Bridge = order[len(order)-1]
	}
}
