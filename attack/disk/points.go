package disk

import (
	"math"
	"slices"
	"time"
)

// Site is a group of calls, such as all syncs of log files.
type Site struct {
	// Call is a kind of call, and File the name of its file, with # in place of each number.
	Call, File string
	// Starting is set for the calls that a program makes before it serves.
	Starting bool
}

func (s Site) String() string {
	if s.Starting {
		return s.Call + " " + s.File + " (starting)"
	}
	return s.Call + " " + s.File
}

// Aim says for which fault a Disk chooses a site.
type Aim int

const (
	// PowerLoss and Kill choose among the sites of a program that serves.
	PowerLoss Aim = iota
	Kill
	// PowerLossAtStart and KillAtStart are for a program that is about to be started, and choose
	// among the sites of its recovery.
	PowerLossAtStart
	KillAtStart
	// PowerLossAtFirstSync is for a program that is about to be started, and chooses its first sync
	// after it has begun to serve. Nothing unsynced survives that power loss. It exposes a recovery
	// that trusts what a killed predecessor has left in the page cache.
	PowerLossAtFirstSync
	// FirstStart is for a program that is about to set up its directory, or to continue with that.
	// It chooses a call that no earlier start has got to, and waits until Disarm.
	FirstStart
	// syncError chooses a sync that fails.
	syncError
	aims
)

func (a Aim) atStart() bool { return a == PowerLossAtStart || a == KillAtStart }

func (a Aim) beforeStart() bool { return a.atStart() || a == PowerLossAtFirstSync || a == FirstStart }

const (
	// patience is how long a trigger waits for its sites, and grace how long it then waits for any
	// other. A program that is starting has startPatience to begin to serve.
	patience      = time.Second
	grace         = 100 * time.Millisecond
	startPatience = 5 * time.Second
	// Waiting for this long costs as much as one crash. Rare sites thus get a fair share of the
	// time, and not of the crashes, which would leave time for few.
	crashTime = 250 * time.Millisecond
	// Calls form a burst if they are less than burstGap apart. A trigger skips up to maxBurst calls
	// of a burst, so that the second sync of a commit is hit as well as the first.
	burstGap = 100 * time.Millisecond
	maxBurst = 4
)

// A trigger aims at the sites of the lowest cost, and a crash adds to the cost of its site. The
// weights say how much less a crash can reveal than one at a sync with unsynced data, which adds 1.
const (
	// A power loss at a call that is not a sync leaves only states that the next sync offers too.
	weightBetweenSyncs = 3
	// A power loss without unsynced data loses nothing, and is hardly more than a kill.
	weightNothingToLose = 6
	// The known sites get this many crashes before the program is left to reach unknown ones.
	crashesBeforeUnseen = 3
	// Each wait in vain multiplies the cost, so that a site that occurs only once is soon given up.
	missFactor = 3
)

// site is what is known about a Site.
type site struct {
	Site
	sync bool
	// calls and crashes are counts. The next trigger aims at the sites of the lowest cost.
	calls, crashes int64
	cost           [aims]float64
	// last is the time of the last call, run the length of its burst, and burst the longest one.
	last       time.Time
	run, burst int
	// inLife counts the calls of the running program, and explored is the highest such count that a
	// trigger for FirstStart has seen.
	inLife, explored int
	// data and names are the styles that power losses here have yet to try.
	data, names deck
}

// trigger waits for a call.
type trigger struct {
	aim             Aim
	began, deadline time.Time
	// It fires at the sites that cost at most limit, after skipping some of their calls. After the
	// deadline it fires anywhere.
	limit float64
	skip  map[*site]int
	// A trigger for FirstStart has a source of random numbers, and the time of the last new call.
	draw    func(int) int
	lastNew time.Time
}

// points chooses the calls at which a program crashes. It reads no clock.
type points struct {
	sites map[Site]*site
	// unseen stands for the sites that short lives never get to, such as those of a compaction. It
	// is never hit, so a trigger that aims at it lets the program run for a while.
	unseen site
	// running is set from the first call of a program until its end.
	running, serving bool
	// armed is the trigger of the next crash. Once it has fired, stalled is set, and reached is the
	// site, or nil if the program made no call.
	armed   *trigger
	stalled bool
	reached *site
	last    hit
}

// observe counts a call.
func (p *points) observe(call, file string, sync bool, now time.Time) *site {
	key := Site{Call: call, File: file, Starting: !p.serving}
	s := p.sites[key]
	if s == nil {
		s = &site{Site: key, sync: sync}
		if !sync {
			// A power loss before the next sync can leave the same states, and more.
			s.cost[PowerLoss], s.cost[PowerLossAtStart] = 1, 1
		}
		if p.sites == nil {
			p.sites = map[Site]*site{}
			p.unseen.cost[PowerLoss] = crashesBeforeUnseen
			p.unseen.cost[Kill] = crashesBeforeUnseen
		}
		p.sites[key] = s
	}
	if now.Sub(s.last) > burstGap {
		s.run = 0
	}
	s.calls, s.last, s.run = s.calls+1, now, s.run+1
	s.inLife++
	s.burst = max(s.burst, min(s.run, maxBurst))
	return s
}

// candidates returns the sites among which an aim chooses.
func (p *points) candidates(aim Aim) (sites []*site) {
	for _, s := range p.sites {
		if s.Starting == aim.atStart() && aim != PowerLossAtFirstSync && (s.sync || aim != syncError) {
			sites = append(sites, s)
		}
	}
	if len(sites) > 0 && (aim == PowerLoss || aim == Kill) {
		sites = append(sites, &p.unseen)
	}
	return sites
}

// newTrigger aims at the sites of the lowest cost. draw returns a number below its argument.
func (p *points) newTrigger(aim Aim, now time.Time, draw func(int) int) *trigger {
	t := &trigger{aim: aim, began: now, deadline: now, limit: math.Inf(1), skip: map[*site]int{}, draw: draw, lastNew: now}
	sites, skip := p.candidates(aim), draw(2*3*maxBurst)
	for _, s := range sites {
		t.limit, t.deadline, t.skip[s] = min(t.limit, s.cost[aim]), now.Add(patience), skip%max(1, s.burst)
	}
	if aim.beforeStart() {
		t.deadline = now.Add(startPatience)
	}
	return t
}

// fires reports whether a trigger fires at a call, and charges the site if it does. A site is
// charged more for a power loss if there is nothing to lose.
func (p *points) fires(t *trigger, s *site, unsynced bool, now time.Time) bool {
	late := now.After(t.deadline)
	switch {
	case t.aim == FirstStart:
		return p.firesInFirstStart(t, s, now)
	case t.aim == PowerLossAtFirstSync:
		return s.sync && !s.Starting
	case late && (s.sync || t.aim == Kill || t.aim == KillAtStart):
		p.missed(t)
	case late || s.cost[t.aim] > t.limit || t.aim.atStart() && !s.Starting:
		return false
	case t.skip[s] > 0:
		t.skip[s]--
		return false
	}
	cost := 1.0
	if t.aim == PowerLoss || t.aim == PowerLossAtStart {
		if !unsynced {
			cost = weightNothingToLose
		} else if !s.sync {
			cost = weightBetweenSyncs
		}
	}
	if !late && !t.aim.atStart() {
		cost += float64(now.Sub(t.began)) / float64(crashTime)
	}
	s.cost[t.aim] += cost
	return true
}

// missed charges the sites for which a trigger has waited in vain. Some occur only once.
func (p *points) missed(t *trigger) {
	for _, s := range p.candidates(t.aim) {
		if s.cost[t.aim] <= t.limit {
			s.cost[t.aim] = missFactor*s.cost[t.aim] + float64(patience/crashTime)
		}
	}
}

// stopsAt reports whether the program must not get past a call. Once the trigger has fired, all
// syncs hang, so that other threads can still acknowledge writes too early.
func (p *points) stopsAt(s *site, unsynced bool, now time.Time) bool {
	if p.stalled {
		return s.sync
	}
	if p.armed != nil && p.fires(p.armed, s, unsynced, now) {
		p.stalled, p.reached = true, s
		s.crashes++
	}
	return p.stalled
}

// due reports whether it is time for the crash.
func (p *points) due(now time.Time) bool {
	if t := p.armed; t != nil && t.aim != FirstStart && !p.stalled && now.After(t.deadline.Add(grace)) {
		p.missed(t)
		p.stalled = true
	}
	return p.stalled || p.armed == nil
}

// serves ends the start of the program, and with it the wait for a site of the start.
func (p *points) serves(now time.Time) {
	if t := p.armed; !p.serving && t != nil && t.deadline.After(now) && t.aim.beforeStart() {
		t.deadline = now
		if t.aim == PowerLossAtFirstSync {
			t.deadline = now.Add(crashTime)
		}
	}
	p.serving = p.running
}

// exited ends the stall, and remembers the site for the power loss that may follow.
func (p *points) exited() {
	p.last = hit{p.armed, p.reached}
	p.armed, p.stalled, p.reached, p.running, p.serving = nil, false, nil, false, false
	for _, s := range p.sites {
		s.run = 0
		s.inLife = 0
	}
}

// hit is where the last program was stopped. Both fields may be nil.
type hit struct {
	trigger *trigger
	site    *site
}

// Arm makes the Disk stop the program at a site, unless it is armed already. The thread that makes
// the call then waits until it is killed, and so does each thread that syncs.
func (d *Disk) Arm(aim Aim) {
	d.mu.Lock()
	defer d.mu.Unlock()
	// If the program has just ended, its successor must not be stopped in its place.
	if d.points.armed == nil && (d.points.running || aim.beforeStart()) {
		d.points.armed = d.points.newTrigger(aim, time.Now(), d.random.IntN)
	}
}

// Unexplored reports whether there are sites that an aim has neither hit nor waited for.
func (d *Disk) Unexplored(aim Aim) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.points.candidates(aim), func(s *site) bool { return s.crashes == 0 && s.cost[aim] <= 1 })
}

// Due reports whether the program has been stopped after Arm, or has taken too long to get to a
// site. It also returns the site, or "".
func (d *Disk) Due() (site string, due bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	due = d.points.due(time.Now())
	if d.points.reached != nil {
		site = d.points.reached.String()
	}
	return site, due
}

// A sync takes so little time that a crash would rarely find a write that was acknowledged before
// its sync had returned, so syncs hang first. longStall is shorter than the usual election
// timeouts, and long enough for several operations. Power losses that follow each other closely
// make up for a short stall by their number.
const (
	longStall  = 150 * time.Millisecond
	shortStall = 25 * time.Millisecond
)

// Stall blocks all further syncs until the program is killed, as a very slow drive would. It
// returns how long the power should stay on.
func (d *Disk) Stall() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.points.stalled = d.points.running
	inFirstStart := d.points.armed != nil && d.points.armed.aim == FirstStart
	if inFirstStart || time.Since(d.usage.lastLoss) < 3*longStall {
		return shortStall
	}
	return longStall
}

// Serving tells the Disk that the running program has completed its start.
func (d *Disk) Serving() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.points.serves(time.Now())
}
