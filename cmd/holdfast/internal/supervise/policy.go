package supervise

import (
	"syscall"
	"time"
)

// lostGrace bounds the time between SIGTERM and SIGKILL after Command.Lost. It is short because
// another command may be running already.
const lostGrace = 500 * time.Millisecond

// order is a message from the caller to the supervisor. Times are readings of the system's
// monotonic clock, so a message that is delayed does not extend them.
type order struct {
	Deadline time.Duration `json:",omitempty"`
	// Notice and Grace are in the first order only.
	Notice, Grace time.Duration `json:",omitempty"`
	// Stop asks to stop the command, starting with this signal.
	Stop syscall.Signal `json:",omitempty"`
	// Keyboard is a signal that the command has received from its terminal.
	Keyboard syscall.Signal `json:",omitempty"`
	Lost     bool           `json:",omitempty"`
	// Flushed acknowledges the report that the command has exited. It says that all signals that
	// the caller received until then have been passed on.
	Flushed bool `json:",omitempty"`
}

// action is what the supervisor must do next.
type action struct {
	// signal, unless 0, goes to each of the command's processes that has not received it yet.
	signal syscall.Signal
	// spareDaemons exempts processes in other sessions.
	spareDaemons bool
	// wait means that the supervisor exits when no process is left, and leave that it exits now.
	wait, leave bool
}

// policy decides when a command is stopped, and how. It has no clock and makes no system calls.
type policy struct {
	deadline, notice, grace time.Duration
	// stop is the signal that began the stop, 0 before that. killAt is when the grace period ends.
	stop   syscall.Signal
	killAt time.Duration
	// keyboard is the last signal from the terminal.
	keyboard syscall.Signal
	flushed  bool
	// exited is set when the command itself has ended, and killedBy if a signal ended it.
	exited       bool
	killedBy     syscall.Signal
	spareDaemons bool
	result       Result
}

func newPolicy(first order) *policy {
	return &policy{deadline: first.Deadline, notice: first.Notice, grace: first.Grace}
}

// obey applies an order from the caller.
func (p *policy) obey(now time.Duration, o order) {
	p.deadline = max(p.deadline, o.Deadline)
	p.flushed = p.flushed || o.Flushed
	switch {
	case o.Lost:
		p.expire(now)
		p.killAt = min(p.killAt, now+lostGrace)
	case o.Stop != 0:
		p.beginStop(now, o.Stop)
	case o.Keyboard != 0:
		p.keyboard = o.Keyboard
	}
}

// exit records the end of the command itself: its exit status, or the signal that killed it.
func (p *policy) exit(code int, killedBy syscall.Signal) {
	p.exited, p.killedBy, p.result.Code = true, killedBy, code
	if killedBy != 0 {
		p.result.Code = 128 + int(killedBy)
	}
}

func (p *policy) beginStop(now time.Duration, signal syscall.Signal) {
	if p.stop == 0 {
		p.stop, p.killAt = signal, now+p.grace
	}
}

// expire stops a command that has reached its deadline. A command that has already exited counts as
// having finished in time.
func (p *policy) expire(now time.Duration) {
	p.result.Expired = p.result.Expired || !p.exited
	p.beginStop(now, syscall.SIGTERM)
}

// next returns the action that is due now, and the time at which that may change without an event.
func (p *policy) next(now time.Duration) (action, time.Duration) {
	// The last fifth of the notice is left for SIGKILL to take effect.
	warnAt, lastKill := p.deadline-p.notice, p.deadline-p.notice/5
	// Whether a command exited by itself is known only when the caller has passed on its signals:
	// the command may have been quicker to react to a signal for the whole process group.
	if p.exited && p.stop == 0 && (p.flushed || now >= warnAt) {
		byItself := p.keyboard == 0 && p.killedBy == 0
		if byItself && p.result.Code == 0 {
			return action{leave: true}, now
		}
		p.spareDaemons = byItself
		p.result.Interrupted = p.keyboard == syscall.SIGINT && p.killedBy == syscall.SIGINT
		p.beginStop(now, syscall.SIGTERM)
	}
	if now >= warnAt {
		p.expire(now)
	}
	if p.stop == 0 {
		return action{}, warnAt
	}
	a, killAt := action{signal: p.stop, spareDaemons: p.spareDaemons, wait: p.exited}, min(p.killAt, lastKill)
	switch {
	case now >= killAt:
		a.signal = syscall.SIGKILL
		return a, now + time.Second
	case p.exited || p.result.Expired:
		a.signal = syscall.SIGTERM // the background jobs of a script ignore SIGINT and SIGQUIT
	}
	return a, killAt
}
