package lua

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	glua "github.com/yuin/gopher-lua"

	"github.com/holdfastdb/holdfast/kv/resp"
)

type (
	value    = glua.LValue
	str      = glua.LString
	number   = glua.LNumber
	boolean  = glua.LBool
	table    = glua.LTable
	function = glua.LFunction
)

const (
	// maxResults is the number of values that a library function may return, as in Redis.
	maxResults = 8000
	// maxStack is the number of registers of all active functions together.
	maxStack = 32 << 10
	// errorSteps is what raising and catching an error costs.
	errorSteps = 200
)

func init() {
	// A store into a table fills the array part up to the index, so larger indexes are hashed.
	glua.MaxArrayIndex = maxArray + 1
	// The implicit table "arg" would be allocated without being charged, so the rewriter creates it.
	glua.CompatVarArg = false
}

var sandboxes = sync.Pool{New: func() any { return newSandbox() }}

// sandbox is an interpreter with its libraries. It serves one run at a time.
type sandbox struct {
	runState

	main *glua.LState
	// env is where compiled code looks up globals and operators. globals is _G, which has no
	// operators. Scripts cannot get hold of env.
	env, globals *table
	readOnly     map[*table]bool
	counter      context.Context
	guard, noop  *function
	null         *glua.LUserData
}

// runState is everything that a run can change.
type runState struct {
	budget
	command func(args [][]byte, v resp.Version) ([]byte, error)
	// version is the protocol version that redis.setresp has chosen.
	version resp.Version
	random  uint64
	json    jsonSettings
	// constructedWithNil has the number of items of each constructor that had a nil among them.
	constructedWithNil map[*table]int
	// joined holds the latest concatenation that began with a long string.
	joined *strings.Builder
	// errorSource and errorLine locate the latest error.
	errorSource string
	errorLine   int

	coroutines []*coroutine
	running    *coroutine
}

// library maps names to Go functions, which return the number of results that they pushed.
type library map[string]func(frame) int

func newSandbox() *sandbox {
	L := glua.NewState(glua.Options{
		SkipOpenLibs: true, CallStackSize: MaxDepth,
		RegistrySize: 512, RegistryGrowStep: 4096, RegistryMaxSize: maxStack,
	})
	s := &sandbox{main: L, env: L.Env, readOnly: map[*table]bool{}, null: L.NewUserData()}
	s.counter = &stepCounter{context.Background(), &s.budget}
	L.SetContext(s.counter)
	s.guard = L.NewFunction(s.guarded)
	s.noop = L.NewFunction(func(*glua.LState) int { return 0 })

	s.globals = s.open(baseLibrary())
	stringLib, redisLib := s.open(stringLibrary()), s.openRedis()
	setFields(s.globals, map[string]value{
		"_G": s.globals, "_VERSION": str("Lua 5.1"), "redis": redisLib, "server": redisLib,
		"string": stringLib, "table": s.open(tableLibrary()), "math": s.openMath(),
		"coroutine": s.open(coroutineLibrary()), "bit": s.open(bitLibrary()), "cjson": s.openJSON(),
		"cmsgpack": s.open(msgpackLibrary()), "struct": s.open(structLibrary()),
	})
	s.globals.ForEach(s.env.RawSet)
	s.open(operators()).ForEach(s.env.RawSet)
	s.env.RawSetString(globalsName, s.globals)
	s.env.Metatable = s.open(library{"__index": undefinedGlobal})
	s.globals.Metatable = s.env.Metatable
	s.setTypeMetatables(stringLib)
	return s
}

// open returns a read-only table with the functions of a library.
func (s *sandbox) open(lib library) *table {
	t := s.main.CreateTable(0, len(lib))
	for _, name := range slices.Sorted(maps.Keys(lib)) {
		t.RawSetString(name, s.newFunction(name, lib[name]))
	}
	s.readOnly[t] = true
	return t
}

func setFields(t *table, fields map[string]value) {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		t.RawSetString(name, fields[name])
	}
}

func (s *sandbox) newFunction(name string, body func(frame) int) *function {
	return s.main.NewFunction(func(L *glua.LState) int {
		s.step(2 + L.GetTop()/2)
		return body(frame{s, L, name})
	})
}

func undefinedGlobal(f frame) int {
	return f.fail("Script attempted to access nonexistent global variable '%s'", f.string(2))
}

func (s *sandbox) run(ctx context.Context, script *Script, c Call, l limits) (reply []byte, err error) {
	s.runState = runState{
		budget:  budget{ctx: ctx, reserve: c.Reserve, slow: c.Slow, limits: l, nextCheck: checkInterval},
		command: c.Command, version: resp.V2, random: c.Seed * 0x9e3779b97f4a7c15 >> 16, json: defaultJSON,
	}
	defer func() {
		if r := recover(); r != nil {
			s.noteFailure(r)
			reply, err = nil, s.aborted
		}
		s.stopCoroutines()
	}()
	s.setGlobal("KEYS", s.stringList(c.Keys))
	s.setGlobal("ARGV", s.stringList(c.Args))
	s.main.Push(s.main.NewFunctionFromProto(script.proto))
	if raised := s.protect(s.main, 0); raised != nil {
		return s.encodeError(raised, script.sha), nil
	}
	return s.encodeReply(s.main.Get(1), c.Version), nil
}

// reset drops all references to the finished run.
func (s *sandbox) reset() {
	s.main.SetTop(0)
	s.setGlobal("KEYS", glua.LNil)
	s.setGlobal("ARGV", glua.LNil)
	s.runState = runState{}
}

func (s *sandbox) setGlobal(name string, v value) {
	s.env.RawSetString(name, v)
	s.globals.RawSetString(name, v)
}

func (s *sandbox) stringList(items [][]byte) *table {
	t := s.newTable(len(items), 0)
	for i, item := range items {
		s.allocate(len(item))
		s.setIndex(t, i+1, str(item))
	}
	return t
}

// protect calls the function that is on the stack below its nargs arguments, and leaves the results
// in its place. It returns the error that the function raised, or Go's nil. Aborts pass through.
func (s *sandbox) protect(L *glua.LState, nargs int) (raised value) {
	L.Insert(s.guard, L.GetTop()-nargs)
	// If there is no room for the guard's frame, this call raises the error outside of PCall.
	L.Push(s.noop)
	L.Call(0, 0)
	err := L.PCall(nargs+1, glua.MultRet, nil)
	if s.aborted != nil {
		s.abort(s.aborted)
	}
	if err == nil {
		return nil
	}
	s.step(errorSteps)
	raised = err.(*glua.ApiError).Object
	if message, ok := raised.(str); ok {
		s.allocate(stringCost + len(message))
	}
	return raised
}

// guarded calls its first argument, and sees each panic while the call stack is still intact. It
// keeps PCall from building a stack trace, which would have a line for every tail call ever made.
func (s *sandbox) guarded(L *glua.LState) int {
	defer func() {
		r := recover()
		if r == nil {
			return
		}
		raised, ok := r.(*glua.ApiError)
		if ok {
			s.errorSource, s.errorLine = innermostPosition(L)
		} else {
			s.noteFailure(r)
			raised = &glua.ApiError{Object: glua.LNil}
		}
		raised.StackTrace = "omitted"
		panic(raised)
	}()
	L.Call(L.GetTop()-1, glua.MultRet)
	return L.GetTop()
}

// noteFailure turns a panic that is neither a Lua error nor an abort into an abort.
func (s *sandbox) noteFailure(panicked any) {
	if s.aborted == nil {
		s.aborted = fmt.Errorf("internal error while running the script: %v", panicked)
	}
}

// position returns the position of the function that is level calls below the running one. The line
// is 0 if that function is not written in Lua.
func position(L *glua.LState, level int) (source string, line int) {
	info, ok := L.GetStack(level)
	if !ok {
		return "", 0
	}
	if _, err := L.GetInfo("Sl", info, nil); err != nil {
		return "", 0
	}
	return info.Source, max(info.CurrentLine, 0)
}

func innermostPosition(L *glua.LState) (source string, line int) {
	for level := range 4 {
		if source, line = position(L, level); line > 0 {
			return source, line
		}
	}
	return scriptName, 1
}
