package sandbox

import (
	"syscall"
	"time"
)

// Local is a call that this program itself is about to make, as the kernel of a simulation does.
type Local interface {
	// Memory returns up to n bytes at the address in an argument.
	Memory(address uint64, n int) []byte
	// OpenFlags returns the flags with which the caller has opened a descriptor.
	OpenFlags(fd int) int
}

// Decision is what a Handler wants done with a Local call.
type Decision struct {
	// Blocked is set if the call must wait until its program is killed.
	Blocked bool
	// Answered is set if the call must not be executed, and has Value or Errno as its result.
	Answered bool
	Value    int64
	Errno    syscall.Errno
	// Pause, unless it is 0, is the time after which the Handler must be asked again.
	Pause time.Duration
}

// Decide passes a call whose field Local is set to a Handler.
func Decide(h Handler, c *Call) Decision {
	switch h.Handle(c) {
	case Block:
		return Decision{Blocked: true}
	case answer:
		return Decision{Answered: true, Value: c.value, Errno: c.errno}
	case postpone:
		return Decision{Pause: c.pause}
	}
	return Decision{}
}

// Matches reports whether the rule selects a call.
func (r Rule) Matches(c *Call) bool {
	arg := uint32(c.Args[r.Arg])
	switch {
	case c.Number != r.Number:
		return false
	case r.Equal:
		return arg == r.Flags
	}
	return r.Flags == 0 || arg&r.Flags != 0
}
