package lua

import (
	"context"
	"fmt"
	"time"
)

const (
	// MaxSource is the size in bytes of the largest script.
	MaxSource = 1 << 20
	// MaxTokens is the number of names, literals, keywords and operators that a script may have.
	// With more, the compiler could run out of jump labels, which it does not detect.
	MaxTokens = 60_000
	// MaxMemory is the number of bytes that a run may allocate in total. Garbage counts, too.
	MaxMemory = 64 << 20
	// MaxReply is the size in bytes of the largest encoded reply.
	MaxReply = 16 << 20
	// MaxSteps is the number of steps that a run may take, which is about a second of CPU time. A
	// step is an instruction of the virtual machine, or a similar amount of work in a library.
	MaxSteps = 30_000_000
	// MaxTime is how long a run may take, not counting the time in Command and Reserve. It stops
	// scripts whose single instructions are slow, such as comparisons of huge strings.
	MaxTime = 5 * time.Second
	// MaxDepth is how deeply function calls may nest, and tables in a reply or in JSON.
	MaxDepth = 1000
)

const (
	// allowance is the memory that a run gets without Reserve, and the smallest reservation.
	allowance = 256 << 10
	// bytesPerStep is how many bytes are copied or scanned for the price of one step.
	bytesPerStep = 16
	// checkInterval is the largest number of steps between checks of the context and the clock.
	checkInterval = 1024
	// Call.Slow is called after slowSteps steps, or after slowTime if the single steps are slow.
	// That time is long enough that a quick script rarely reaches it by waiting for a CPU.
	slowSteps = 100_000
	slowTime  = 50 * time.Millisecond
)

// What values cost in bytes, including the spare capacity of slices and maps.
const (
	stringCost  = 16
	tableCost   = 160
	slotCost    = 48
	hashCost    = 640 // for the first key outside the array part of a table
	entryCost   = 176
	closureCost = 80
	upvalueCost = 80
)

// LimitError reports that a script was aborted because it exceeded a limit.
type LimitError struct{ message string }

func (e *LimitError) Error() string { return e.message }

type limits struct {
	steps, memory, reply int
	time                 time.Duration
}

var defaultLimits = limits{steps: MaxSteps, memory: MaxMemory, reply: MaxReply, time: MaxTime}

// budget meters one run. Its methods abort the run by panicking.
type budget struct {
	ctx     context.Context
	reserve func(bytes int) error
	slow    func() error
	limits  limits

	steps, nextCheck    int
	allocated, reserved int
	// deadline is set at the first check, so that short scripts never read the clock.
	deadline time.Time
	// aborted is the reason for which the run was aborted, or nil.
	aborted error
}

// abort ends the run. The first reason wins.
func (b *budget) abort(reason error) {
	if b.aborted == nil {
		b.aborted = reason
	}
	b.nextCheck = 0
	panic(b.aborted)
}

func (b *budget) exceed(format string, args ...any) {
	b.abort(&LimitError{fmt.Sprintf(format, args...)})
}

// step charges n steps.
func (b *budget) step(n int) {
	b.steps += n
	if b.steps >= b.nextCheck {
		b.check()
	}
}

// scan charges for reading n bytes.
func (b *budget) scan(n int) { b.step(n / bytesPerStep) }

func (b *budget) check() {
	if b.aborted != nil {
		b.abort(b.aborted)
	}
	if err := b.ctx.Err(); err != nil {
		b.abort(err)
	}
	if b.steps > b.limits.steps {
		b.exceed("the script exceeded the limit of %d instructions", b.limits.steps)
	}
	if b.deadline.IsZero() {
		b.deadline = time.Now().Add(b.limits.time)
	}
	left := time.Until(b.deadline)
	if left <= 0 {
		b.exceed("the script exceeded the time limit of %v", b.limits.time)
	}
	if slow := b.slow; slow != nil && (b.steps > slowSteps || b.limits.time-left > slowTime) {
		b.slow = nil
		b.outside(slow)
	}
	// The more memory the script has, the larger its values and the slower its steps can be.
	b.nextCheck = b.steps + min(checkInterval, 8+MaxMemory/(b.allocated+1))
}

// allocate charges for n bytes that are about to be allocated.
func (b *budget) allocate(n int) {
	if n > b.limits.memory-b.allocated {
		b.exceed("the script exceeded the limit of %d MiB of allocated memory", b.limits.memory>>20)
	}
	b.allocated += n
	if missing := b.allocated - allowance - b.reserved; missing > 0 && b.reserve != nil {
		more := max(missing, allowance)
		b.outside(func() error { return b.reserve(more) })
		b.reserved += more
	}
	b.scan(n)
}

// outside runs a function of the caller with the clock stopped, and aborts the run if it fails.
func (b *budget) outside(f func() error) {
	if !b.deadline.IsZero() {
		left := time.Until(b.deadline)
		defer func() { b.deadline = time.Now().Add(left) }()
	}
	if err := f(); err != nil {
		b.abort(err)
	}
}

// stepCounter is the context of the virtual machine, which calls Done before each instruction.
type stepCounter struct {
	context.Context
	budget *budget
}

func (c *stepCounter) Done() <-chan struct{} {
	c.budget.step(1)
	return nil
}

// buffer builds a string, and charges a budget before it grows.
type buffer struct {
	budget *budget
	data   []byte
}

func (b *buffer) grow(n int) {
	if n <= cap(b.data)-len(b.data) {
		return
	}
	size := max(len(b.data)+n, cap(b.data)+cap(b.data)/2, 64)
	b.budget.allocate(size - cap(b.data))
	b.data = append(make([]byte, 0, size), b.data...)
}

func (b *buffer) add(s string) {
	b.grow(len(s))
	b.data = append(b.data, s...)
}

func (b *buffer) addByte(c byte) {
	b.grow(1)
	b.data = append(b.data, c)
}

func (b *buffer) value() value { return str(b.data) }
