package disk

import "time"

// crashBudget is the mean time that a crash in a first start may cost for each new call.
const crashBudget = 250 * time.Millisecond

// firesInFirstStart stops a program at a call that none of its predecessors has got to, so that a
// series of crashes walks through the whole first start. After each crash the program needs its
// time to get that far again, so one that starts slowly is stopped at a random share of the calls.
func (p *points) firesInFirstStart(t *trigger, s *site, now time.Time) bool {
	if s.inLife <= s.explored || s.inLife > maxBurst {
		return false
	}
	s.explored = s.inLife
	t.lastNew = now
	return t.draw(max(1, int(now.Sub(t.began)/crashBudget))) == 0
}

// FirstStartStatus describes a program that was armed with FirstStart. It returns the site at which
// the program has been stopped, and whether that is a sync. If the site is "", lastNew is the time
// of the program's last new call, or of its start.
func (d *Disk) FirstStartStatus() (site string, sync bool, lastNew time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.points.reached; s != nil {
		return s.String(), s.sync, lastNew
	}
	if t := d.points.armed; t != nil {
		lastNew = t.lastNew
	}
	return "", false, lastNew
}

// Disarm undoes Arm, and reports whether it was in time.
func (d *Disk) Disarm() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.points.stalled {
		d.points.armed = nil
	}
	return !d.points.stalled
}
