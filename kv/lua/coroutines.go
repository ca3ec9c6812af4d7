package lua

import (
	"errors"
	"fmt"
	"iter"

	glua "github.com/yuin/gopher-lua"
)

const (
	coroutineDepth = 100
	coroutineStack = 1024
	// coroutineCost covers a full stack whose numbers each keep a block alive (see detach).
	coroutineCost = 300 << 10
)

// errRunEnded unwinds the coroutines that are still suspended at the end of a run.
var errRunEnded = errors.New("the script has ended")

// coroutine is a Lua thread. It runs on a Go coroutine of its own, because the threads of
// gopher-lua corrupt their stacks if they yield inside a call from Go, such as pcall.
type coroutine struct {
	status string
	// transfer has the values that are being passed by resume, yield or return.
	transfer []value
	raised   value

	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool
}

func (c *coroutine) String() string { return fmt.Sprintf("thread: %p", c) }

func (c *coroutine) Type() glua.LValueType { return glua.LTThread }

func coroutineLibrary() library {
	return library{
		"resume": coroutineResume, "yield": coroutineYield, "wrap": coroutineWrap,
		"create": func(f frame) int { return f.push(newCoroutine(f)) },
		"status": func(f frame) int { return f.push(str(f.coroutine(1).status)) },
		"running": func(f frame) int {
			if f.running == nil {
				return f.push(glua.LNil)
			}
			return f.push(f.running)
		},
	}
}

func (f frame) coroutine(i int) *coroutine {
	c, ok := f.arg(i).(*coroutine)
	if !ok {
		f.badArgument(i, "coroutine expected")
	}
	return c
}

func (f frame) argsFrom(first int) []value {
	var args []value
	for i := first; i <= f.count(); i++ {
		args = append(args, f.arg(i))
	}
	return args
}

func newCoroutine(f frame) *coroutine {
	body, ok := f.arg(1).(*function)
	if !ok || body.IsG {
		f.badArgument(1, "Lua function expected")
	}
	f.allocate(coroutineCost)
	L := glua.NewState(glua.Options{SkipOpenLibs: true, CallStackSize: coroutineDepth, RegistrySize: coroutineStack})
	L.G, L.Env = f.main.G, f.env
	L.SetContext(f.counter)
	inner := frame{f.sandbox, L, f.name}
	c := &coroutine{status: "suspended"}
	c.next, c.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if r := recover(); r != nil {
				f.noteFailure(r)
			}
		}()
		c.yield = yield
		inner.push(body)
		c.raised = f.protect(L, inner.push(c.transfer...))
		c.transfer = inner.argsFrom(1)
	})
	f.coroutines = append(f.coroutines, c)
	return c
}

// resume runs c until it yields or ends, and returns its results or the error that it raised.
func (c *coroutine) resume(f frame, args []value) (results []value, raised value) {
	if c.status != "suspended" {
		return nil, str("cannot resume " + c.status + " coroutine")
	}
	if len(args) > coroutineStack/2 {
		f.fail("too many arguments to resume")
	}
	f.step(20)
	outer := f.running
	if outer != nil {
		outer.status = "normal"
	}
	f.running, c.status, c.transfer = c, "running", args
	_, suspended := c.next()
	if f.aborted != nil {
		f.abort(f.aborted)
	}
	f.running, c.status = outer, "dead"
	if suspended {
		c.status = "suspended"
	}
	if outer != nil {
		outer.status = "running"
	}
	results, c.transfer = c.transfer, nil
	return results, c.raised
}

func coroutineResume(f frame) int {
	results, raised := f.coroutine(1).resume(f, f.argsFrom(2))
	if raised != nil {
		return f.push(glua.LFalse, raised)
	}
	return f.push(glua.LTrue) + f.push(results...)
}

func coroutineWrap(f frame) int {
	c := newCoroutine(f)
	return f.push(f.newFunction("wrap", func(f frame) int {
		results, raised := c.resume(f, f.argsFrom(1))
		if message, ok := raised.(str); ok {
			return f.fail("%s", string(message))
		} else if raised != nil {
			return f.raise(raised)
		}
		return f.push(results...)
	}))
}

func coroutineYield(f frame) int {
	c := f.running
	if c == nil {
		return f.raise(str("attempt to yield across metamethod/C-call boundary"))
	}
	c.transfer = f.argsFrom(1)
	if !c.yield(struct{}{}) {
		f.abort(errRunEnded)
	}
	return f.push(c.transfer...)
}

func (s *sandbox) stopCoroutines() {
	for _, c := range s.coroutines {
		c.stop()
	}
}
