package lua

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/kv/resp"
)

// smallLimits keep the tests short. The time limit is out of reach, so no verdict depends on it.
var smallLimits = limits{steps: 300_000, memory: 2 << 20, reply: 1 << 20, time: time.Hour}

func requireLimit(t *testing.T, err error, what, source string) {
	t.Helper()
	var limit *LimitError
	require.ErrorAs(t, err, &limit, source)
	require.ErrorContains(t, limit, what, source)
}

var endlessScripts = []string{
	"while true do end",
	"repeat until false",
	"for i = 1, 0, 0 do end",
	"local function f() return f() end f()",
	"coroutine.wrap(function() while true do end end)()",
	"table.sort({1, 2}, function() while true do end end)",
	"for _ in function() return 1 end do end",
	"string.find(('a'):rep(40), ('a*'):rep(40) .. 'b')",
	"string.find(('a'):rep(40), ('a?'):rep(40) .. ('a'):rep(40) .. 'b')",
	"string.match(('a'):rep(1e4), '.-.-.-b')",
	"string.gsub(('('):rep(1e5), '%b()', '')",
	"string.find(('a'):rep(1e5), '[' .. ('b'):rep(1e5) .. ']')",
	"string.find(('a'):rep(4e5), ('a'):rep(2e5) .. 'b', 1, true)",
	"string.gsub(('a'):rep(1e4), '(b?)', ('%1'):rep(1e4))",
	"string.gsub(('a'):rep(4e5), '', {})",
	"table.insert({}, -2^40, 1)",
	"local t = {} for i = 1, 5000 do table.insert(t, 1, i) end",
	"local t = {} for i = 1, 1000 do t[i] = '' end while true do table.concat(t) end",
	"while true do unpack({}, 1, 7000) end",
	"local s = ('1'):rep(1e5) while true do local _ = s + 1 end",
	"local s = ('x'):rep(1e5) while true do redis.sha1hex(s) end",
	"local s = (' '):rep(1e5) while true do struct.size(s) end",
	"local t = {} for i = 1, 100 do t[i] = t end cmsgpack.pack(t)",
	"while true do redis.call('pttl', 'x') end",
}

// LUA-1
func TestEndlessScriptsRunOutOfSteps(t *testing.T) {
	for _, source := range endlessScripts {
		_, err := mustCompile(t, source).run(t.Context(), testCall(resp.V2), smallLimits)
		requireLimit(t, err, "instructions", source)
	}
}

// LUA-1
func TestSlowInstructionsRunOutOfTime(t *testing.T) {
	const source = "local s = ('x'):rep(1e4) while s <= s do end"
	l := defaultLimits
	l.time = time.Millisecond
	_, err := mustCompile(t, source).run(t.Context(), testCall(resp.V2), l)
	requireLimit(t, err, "time limit", source)
}

func TestAScriptWithFewButSlowInstructionsCountsAsSlow(t *testing.T) {
	errSlow := errors.New("slow")
	call, l := testCall(resp.V2), smallLimits
	call.Slow = func() error { return errSlow }
	// The script runs out of steps before their number makes it slow, but only after seconds.
	l.steps = slowSteps
	_, err := mustCompile(t, "local s = ('x'):rep(2e5) while s <= s do end").run(t.Context(), call, l)
	require.ErrorIs(t, err, errSlow)
}

func TestTimeInCommandsDoesNotCount(t *testing.T) {
	b := budget{deadline: time.Now().Add(time.Hour)}
	before := b.deadline
	b.outside(func() error { time.Sleep(time.Millisecond); return nil })
	assert.GreaterOrEqual(t, b.deadline.Sub(before), time.Millisecond)
}

var greedyScripts = []string{
	"local s = 'x' while true do s = s .. s end",
	"string.rep('x', 2^40)",
	"string.rep(('x'):rep(2^12), 2^62)",
	"local s = ('x'):rep(1e4) s:gsub('.', s)",
	"local s = ('x'):rep(1e4) s:gsub('.', function() return s end)",
	"local s = ('x'):rep(1e6) string.format('%s%s%s%s%s', s, s, s, s, s)",
	"local t = {} for i = 1, 1e4 do t[i] = 1 end table.concat(t, ('x'):rep(1e4))",
	"local t = ('x'):rep(100) for i = 1, 40 do t = {t, t} end cjson.encode(t)",
	"cjson.encode_sparse_array(false, 0) cjson.encode({[2^40] = 1})",
	"cjson.decode('[' .. ('{},'):rep(1e5) .. '1]')",
	"cmsgpack.unpack('\\221\\0\\9\\0\\0' .. ('\\144'):rep(1e6))",
	"local s = ('x'):rep(1e6) struct.pack('sssss', s, s, s, s, s)",
	"local s = ('x'):rep(1e6) redis.call('mget', s, s, s, s, s)",
	"local l while true do l = {l} end",
	"local l while true do l = {next = l} end",
	"local l while true do local t = {} t.next = l l = t end",
	"local l while true do local t = {} t[16000] = l or 1 l = t end",
	"local l while true do l = setmetatable({}, l) end",
	"local l while true do local p = l l = function() return p end end",
	"local l while true do local p = l local function f() p = p end l = f end",
	"local function f(...) local l while true do l = {l, ...} end end f(unpack({}, 1, 5000))",
	"local t = {} for i = 1, 1e9 do t[i] = i + 0.5 end",
	"local t = {} for i = 1, 1e9 do t[i] = i + 0.5 for j = 200, 231 do end end",
	"local t = {} for i = 1, 1e9 do t[-i] = 1 t[-i] = nil end",
	"local t = {} for i = 1, 1e9 do rawset(t, 'k' .. i, i) end",
	"local t = {} while true do table.insert(t, tostring(#t)) end",
	"local t, s = {}, ('x'):rep(1e4) while true do t[#t + 1] = s:upper() end",
	"local t, s = {}, ('x'):rep(1e4) while true do t[#t + 1] = select(2, pcall(function() error(s) end)) end",
	"local t = {} while true do t[#t + 1] = string.gmatch('a', 'a') end",
	"local t = {} while true do t[#t + 1] = redis.call('ping') end",
	"local t = {} while true do t[#t + 1] = loadstring('return function() end') end",
	"local t = {} while true do local c = coroutine.wrap(function() coroutine.yield() end) c() t[#t + 1] = c end",
	"local function f() coroutine.wrap(f)() end f()",
}

func liveHeap() int {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// LUA-1: the charges are not only enforced, but also cover what the Go heap really holds.
func TestGreedyScriptsRunOutOfMemory(t *testing.T) {
	l := smallLimits
	l.steps = MaxSteps
	for _, source := range greedyScripts {
		script, call := mustCompile(t, source), testCall(resp.V2)
		before, reserved, grown := liveHeap(), 0, 0
		call.Reserve = func(n int) error {
			reserved += n
			if grown == 0 && reserved >= l.memory-2*allowance {
				grown = liveHeap() - before
			}
			return nil
		}
		_, err := script.run(t.Context(), call, l)
		requireLimit(t, err, "memory", source)
		assert.LessOrEqual(t, reserved, l.memory, source)
		assert.Less(t, grown, l.memory*5/4, source)
	}
}

func TestRunUsesTheExportedLimits(t *testing.T) {
	for source, what := range map[string]string{
		"return ('x'):rep(64 * 2^20)":                         "64 MiB",
		"return ('x'):rep(16 * 2^20 + 1)":                     "16 MiB",
		"local t = {} t[1] = t return t":                      "contains itself",
		"local t = {} t.map = {[t] = t} return t":             "contains itself",
		"local t = {} for i = 1, 1e4 do t = {t} end return t": "1000 levels",
	} {
		_, err := mustCompile(t, source).Run(t.Context(), testCall(resp.V2))
		requireLimit(t, err, what, source)
	}
}

func TestSharedTablesCannotMultiplyAReply(t *testing.T) {
	const source = "local t = ('x'):rep(100) for i = 1, 60 do t = {t, t} end return t"
	_, err := mustCompile(t, source).run(t.Context(), testCall(resp.V2), smallLimits)
	requireLimit(t, err, "reply", source)
}

func TestOverflowsAreOrdinaryErrors(t *testing.T) {
	for source, want := range map[string]string{
		"local function f() return 1 + f() end f()":                                 "stack overflow",
		"local function f() assert(pcall(f)) end f()":                               "stack overflow",
		"local function f() ('a'):gsub('a', f) end f()":                             "stack overflow",
		"local function f() return 1 + f() end coroutine.wrap(f)()":                 "stack overflow",
		"return setmetatable({}, {__index = function(t, k) return t[k] + 1 end}).x": "stack overflow",
		"coroutine.wrap(function() unpack({}, 1, 5000) end)()":                      "overflow",
		"local function f(...) f(...) end f(unpack({}, 1, 5000))":                   "overflow",
		"unpack({}, 1, 1e8)":                            "too many results",
		"unpack({}, -2^63, 2^62)":                       "too many results",
		"('x'):rep(1e5):byte(1, -1)":                    "too long",
		"string.find(('a'):rep(1e4), ('a?'):rep(1e4))":  "pattern too complex",
		"string.format('%999999999d', 1)":               "too long",
		"cmsgpack.unpack(('\\145'):rep(1e6))":           "nested too deeply",
		"cmsgpack.unpack(('\\1'):rep(1e5))":             "too many return values",
		"struct.unpack(('b'):rep(1e5), ('x'):rep(1e5))": "too many results",
		"error({})":                   "unknown error",
		"cjson.decode_max_depth(1e9)": "between 1 and 1000",
	} {
		assert.Regexp(t, "^-ERR .*"+want, eval(t, source, resp.V2), source)
		assert.Equal(t, ":1\r\n", eval(t, "pcall(function() "+source+" end) return 1", resp.V2), source)
	}
}

func TestLongSubjectsNeedNoDeepRecursion(t *testing.T) {
	assert.Equal(t, ":200000\r\n", eval(t, "return #(('a'):rep(2e5) .. 'b'):match('^(.-)b')", resp.V2))
	assert.Equal(t, ":200000\r\n", eval(t, "return #('a'):rep(2e5):match('a*')", resp.V2))
}

func TestAppendingInALoopNeedsLinearMemory(t *testing.T) {
	script := mustCompile(t, "local s = '' for i = 1, 5000 do s = s .. ('item' .. i % 10) .. ',' end return #s")
	reply, err := script.run(t.Context(), testCall(resp.V2), smallLimits)
	require.NoError(t, err)
	assert.Equal(t, ":30000\r\n", string(reply))
}

func TestAnInconsistentOrderStillSorts(t *testing.T) {
	const source = `local t = {} for i = 1, 300 do t[i] = i end
		table.sort(t, function() return true end) table.sort(t, function() return math.random() < 0.5 end)
		table.sort(t) return t[1] + t[300]`
	assert.Equal(t, ":301\r\n", eval(t, source, resp.V2))
}

// A stack trace would have a line for each tail call.
func TestAnErrorAfterManyTailCallsIsCheap(t *testing.T) {
	script := mustCompile(t, "local function f(n) if n == 0 then error('x') end return f(n - 1) end f(100000)")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := script.Run(t.Context(), testCall(resp.V2))
	runtime.ReadMemStats(&after)
	require.NoError(t, err)
	assert.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(3<<20))
}

// LUA-2
func TestAbortsCannotBeCaught(t *testing.T) {
	defer goleak.VerifyNone(t)
	errCommand, errReserve := errors.New("command"), errors.New("reserve")
	causes := map[string]func(error) bool{
		"redis.pcall('fail')":                    func(err error) bool { return err == errCommand },
		"string.rep('x', 1e6)":                   func(err error) bool { return err == errReserve },
		"redis.call('cancel') while true do end": func(err error) bool { return err == context.Canceled },
		"redis.call('cancel') redis.call('x')":   func(err error) bool { return err == context.Canceled },
		"redis.call('panic')":                    func(err error) bool { return strings.HasSuffix(err.Error(), "bug") },
		"while true do end":                      func(err error) bool { return errors.As(err, new(*LimitError)) },
	}
	for _, catcher := range []string{
		"pcall(f)", "pcall(pcall, f)", "xpcall(f, after)", "xpcall(error, f)", "coroutine.resume(coroutine.create(f))",
		"pcall(coroutine.wrap(function() pcall(f) after() end))", "pcall(string.gsub, 'a', 'a', f)",
	} {
		for cause, isExpected := range causes {
			ctx, cancel := context.WithCancel(t.Context())
			call := Call{Version: resp.V2, Reserve: func(n int) error {
				if n > 2*coroutineCost {
					return errReserve
				}
				return nil
			}}
			call.Command = func(args [][]byte, _ resp.Version) ([]byte, error) {
				switch string(args[0]) {
				case "fail":
					return nil, errCommand
				case "panic":
					panic("bug")
				case "cancel":
					cancel()
				default:
					t.Errorf("%s continued after %s", catcher, cause)
				}
				return []byte("+OK\r\n"), nil
			}
			source := "local function after() redis.call('x') end local function f() " + cause + " end " + catcher + " after()"
			l := smallLimits
			l.steps = 100_000
			reply, err := mustCompile(t, source).run(ctx, call, l)
			cancel()
			assert.Nil(t, reply, source)
			assert.True(t, err != nil && isExpected(err), "%s: %v", source, err)
		}
	}
}

// LUA-2
func TestSuspendedCoroutinesEndWithTheRun(t *testing.T) {
	defer goleak.VerifyNone(t)
	script := mustCompile(t, `coroutine.create(function() end)
		coroutine.wrap(function() pcall(coroutine.yield) redis.call('x') end)() return 1`)
	reply, err := script.Run(t.Context(), Call{Command: func([][]byte, resp.Version) ([]byte, error) {
		t.Error("a coroutine outlived its run")
		return []byte("+OK\r\n"), nil
	}})
	require.NoError(t, err)
	assert.Equal(t, ":1\r\n", string(reply))
}
