package lua

import (
	"fmt"
	"math"

	glua "github.com/yuin/gopher-lua"
)

// frame is a call of a Go function from Lua. Its methods read arguments, push results and raise
// errors in the words of Lua 5.1. Those that raise never return; their result is there so that
// callers can write "return f.fail(...)".
type frame struct {
	*sandbox
	L    *glua.LState
	name string
}

func (f frame) count() int { return f.L.GetTop() }

func (f frame) arg(i int) value { return f.L.Get(i) }

func (f frame) absent(i int) bool { return f.arg(i) == glua.LNil }

func (f frame) push(results ...value) int {
	for _, v := range results {
		f.L.Push(v)
	}
	return len(results)
}

// call calls a function and returns its first result.
func (f frame) call(callee value, args ...value) value {
	f.step(4)
	f.L.Push(callee)
	f.L.Call(f.push(args...), 1)
	result := f.L.Get(-1)
	f.L.Pop(1)
	return result
}

func (f frame) raise(v value) int {
	f.L.Error(v, 0)
	return 0
}

// where returns the prefix of a message that blames the function at the given level of the stack.
func (f frame) where(level int) string {
	if source, line := position(f.L, level); line > 0 {
		return fmt.Sprintf("%s:%d: ", source, line)
	}
	return ""
}

func (f frame) fail(format string, args ...any) int {
	return f.raise(str(f.where(1) + fmt.Sprintf(format, args...)))
}

func (f frame) badArgument(i int, reason string) int {
	return f.fail("bad argument #%d to '%s' (%s)", i, f.name, reason)
}

func (f frame) badType(i int, want string) int {
	got := "no value"
	if i <= f.count() {
		got = f.arg(i).Type().String()
	}
	return f.badArgument(i, want+" expected, got "+got)
}

func (f frame) any(i int) value {
	if i > f.count() {
		f.badArgument(i, "value expected")
	}
	return f.arg(i)
}

func (f frame) table(i int) *table {
	t, ok := f.arg(i).(*table)
	if !ok {
		f.badType(i, "table")
	}
	return t
}

// writable returns a table argument that the function is going to modify.
func (f frame) writable(i int) *table {
	t := f.table(i)
	if f.readOnly[t] {
		f.raise(str(readOnlyMessage))
	}
	return t
}

func (f frame) function(i int) *function {
	callee, ok := f.arg(i).(*function)
	if !ok {
		f.badType(i, "function")
	}
	return callee
}

func (f frame) string(i int) string {
	s, ok := f.toString(f.arg(i))
	if !ok {
		f.badType(i, "string")
	}
	return s
}

func (f frame) number(i int) float64 {
	n, ok := f.toNumber(f.arg(i))
	if !ok {
		f.badType(i, "number")
	}
	return n
}

// int returns an argument as an index or a count. It is clamped, so that sums cannot overflow.
func (f frame) int(i int) int {
	const bound = math.MaxInt >> 10
	return int(min(max(toInt64(f.number(i)), -bound), bound))
}

func (f frame) intOr(i, fallback int) int {
	if f.absent(i) {
		return fallback
	}
	return f.int(i)
}

// metamethod returns a field of v's metatable, or nil.
func (f frame) metamethod(v value, event string) value {
	if t, ok := v.(*table); ok {
		if meta, ok := t.Metatable.(*table); ok {
			return meta.RawGetString(event)
		}
	}
	return glua.LNil
}

func (s *sandbox) newBuffer() buffer { return buffer{budget: &s.budget} }
