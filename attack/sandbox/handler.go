package sandbox

import (
	"syscall"
	"time"
)

// Handler chooses system calls and decides about them. Its methods are never called concurrently
// for one Process.
type Handler interface {
	// Rules returns the calls to intercept. The first rule that matches a call applies.
	Rules() []Rule
	// Handle is called while the calling thread waits. Other threads of the program keep running
	// until they make an intercepted call, so Handle should return quickly.
	Handle(*Call) Action
	// Exited is called once, after the program and all its descendants have ended.
	Exited()
}

// Rule selects a system call.
type Rule struct {
	// Number is the call's number on this architecture, such as unix.SYS_FSYNC.
	Number int
	// If Flags is not 0, the rule only matches if argument Arg (from 0) has one of these bits. With
	// Equal, it only matches if that argument is Flags.
	Arg   int
	Flags uint32
	Equal bool
	// If Reject is not 0, the call fails with this error, and the Handler does not see it.
	Reject syscall.Errno
}

// Action is a Handler's decision about a call. The methods of Call return further actions.
type Action int

const (
	// Continue lets the kernel execute the call.
	Continue Action = iota
	// Block never executes the call: its thread waits until the program is killed.
	Block
	// ContinueWithoutVDSO lets the kernel execute an execve, and hides the vDSO from the new
	// program, which then makes a system call whenever it reads a clock. If the machine forbids
	// ptrace, it is the same as Continue.
	ContinueWithoutVDSO
	// answer ends the call without executing it.
	answer
	// postpone leaves the thread waiting, and asks the Handler again later.
	postpone
)

// Call is a system call that has not been executed yet. It is valid until Handle returns.
type Call struct {
	// Thread is the ID of the calling thread, under which /proc has its files and its memory.
	Thread int
	Number int
	Args   [6]uint64
	// Postponed is the time since the Handler first postponed the call, or 0 if it has not.
	Postponed time.Duration
	// Local is nil unless this program makes the call itself. Thread is then 0.
	Local Local

	waiting func() bool
	value   int64
	errno   syscall.Errno
	pause   time.Duration
}

// Waiting reports whether the thread still waits for the decision. If it does not, it was killed,
// the call is never executed, and whatever was read about the thread from /proc is unreliable.
func (c *Call) Waiting() bool { return c.Local != nil || c.waiting() }

// Return is the action that makes the call succeed with a value, without executing it.
func (c *Call) Return(value int64) Action {
	c.value, c.errno = value, 0
	return answer
}

// Fail is the action that makes the call fail, without executing it.
func (c *Call) Fail(errno syscall.Errno) Action {
	c.value, c.errno = 0, errno
	return answer
}

// Postpone is the action that makes the thread wait, and passes the call to the Handler again after
// a pause. The calls of other threads are handled in the meantime.
func (c *Call) Postpone(pause time.Duration) Action {
	c.pause = pause
	return postpone
}

// Handlers combines handlers whose rules concern different calls. Each of them sees the calls of
// the others too, and must let them continue.
type Handlers []Handler

// Rules implements Handler.
func (all Handlers) Rules() (rules []Rule) {
	for _, h := range all {
		rules = append(rules, h.Rules()...)
	}
	return rules
}

// Handle implements Handler.
func (all Handlers) Handle(c *Call) Action {
	for _, h := range all {
		if action := h.Handle(c); action != Continue {
			return action
		}
	}
	return Continue
}

// Exited implements Handler.
func (all Handlers) Exited() {
	for _, h := range all {
		h.Exited()
	}
}
