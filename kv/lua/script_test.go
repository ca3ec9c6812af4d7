package lua

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	glua "github.com/yuin/gopher-lua"

	"github.com/holdfastdb/holdfast/kv/resp"
)

func TestScriptDescribesItself(t *testing.T) {
	plain := mustCompile(t, "return 1")
	assert.Equal(t, "e0e1f9fabfc9d4800c877a703b823ac0578ff8db", plain.SHA())
	assert.False(t, plain.NoWrites())
	assert.True(t, mustCompile(t, "#!lua flags=allow-stale,no-writes\nreturn 1").NoWrites())
	assert.Greater(t, mustCompile(t, "return '"+strings.Repeat("x", 100_000)+"'").Size(), 100_000)
	assert.Equal(t, ":1\r\n", eval(t, "return server == redis", resp.V2))
}

// repeated joins n copies of a format, each with its number.
func repeated(format string, n int) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(strings.ReplaceAll(format, "#", strconv.Itoa(i)))
	}
	return b.String()
}

// LUA-5
func TestHostileSourcesAreRejected(t *testing.T) {
	for name, c := range map[string]struct{ source, want string }{
		"size":        {strings.Repeat(" ", MaxSource+1), "the limit is 1048576"},
		"parentheses": {"return " + strings.Repeat("(", MaxSource-10), "tokens"},
		"tables":      {"return " + strings.Repeat("{", 5000) + strings.Repeat("}", 5000), "syntax levels"},
		"blocks":      {strings.Repeat("do ", 5000) + strings.Repeat("end ", 5000), "syntax levels"},
		"operators":   {"return 1" + strings.Repeat("+1", 5000), "syntax levels"},
		"fields":      {"function a" + strings.Repeat(".a", 5000) + "() end", "syntax levels"},
		"operands":    {"return 1" + strings.Repeat(" ..1", 5000), "too many local variables"},
		"targets":     {"a" + strings.Repeat(",a", 5000) + "=1", "too many variables"},
		"constants":   {"return {" + repeated("#,", 20_000) + "}", "too complex"},
		"functions":   {strings.Repeat("f(function() end) ", 3000), "functions"},
		"upvalues": {
			repeated("local a# ", 150) + "return function() " + repeated("local b# ", 150) +
				"return function() " + repeated("f(a#, b#) ", 150) + "end end",
			"user_script:",
		},
		"goto":     {"::a::", "no goto"},
		"bytecode": {"\x1bLuaQ", "unexpected symbol"},
	} {
		_, err := Compile([]byte(c.source))
		assert.ErrorContains(t, err, c.want, name)
	}
}

func TestLargeScriptsCompile(t *testing.T) {
	assert.Equal(t, ":3000\r\n", eval(t, "return #{"+repeated("'#',", 3000)+"}", resp.V2))
	assert.Equal(t, ":999\r\n", eval(t, "local t = {} "+repeated("t.k# = # ", 1000)+"return t.k999", resp.V2))
	assert.Equal(t, ":299\r\n", eval(t, "local n = 299 if false then "+repeated("elseif n == # then return # ", 300)+"end", resp.V2))
}

func allRecordedScripts(t testing.TB) (all []string) {
	paths, err := filepath.Glob("testdata/*.txt")
	require.NoError(t, err)
	for _, path := range paths {
		scripts, _ := recordedScripts(t, path)
		all = append(all, scripts...)
	}
	return all
}

func requireOnlyMeteredInstructions(t *testing.T, p *glua.FunctionProto) {
	for _, instruction := range p.Code {
		switch op := int(instruction >> 26); op {
		case glua.OP_NEWTABLE, glua.OP_SETLIST, glua.OP_CONCAT, glua.OP_SETTABLE, glua.OP_SETTABLEKS,
			glua.OP_SETGLOBAL, glua.OP_SETUPVAL:
			t.Fatalf("opcode %d in\n%s", op, p)
		}
	}
	for _, inner := range p.FunctionPrototypes {
		requireOnlyMeteredInstructions(t, inner)
	}
}

// LUA-4
func FuzzScript(f *testing.F) {
	for _, source := range slices.Concat(allRecordedScripts(f), endlessScripts, greedyScripts) {
		f.Add(source)
	}
	f.Fuzz(func(t *testing.T, source string) {
		script, err := Compile([]byte(source))
		if err != nil {
			require.NotContains(t, err.Error(), "the compiler failed")
			return
		}
		requireOnlyMeteredInstructions(t, script.proto)
		requireReplyOrLimit(t, script, testCall(resp.V3))
	})
}

func requireReplyOrLimit(t *testing.T, script *Script, call Call) {
	l := smallLimits
	l.steps = 20_000
	reply, err := script.run(t.Context(), call, l)
	if !errors.As(err, new(*LimitError)) {
		require.NoError(t, err)
		require.True(t, strings.HasSuffix(string(reply), "\r\n"), "%q", reply)
	}
}

// FuzzLibraries passes arbitrary strings to the parsers in the libraries.
func FuzzLibraries(f *testing.F) {
	script := mustCompile(f, `local a, b = ARGV[1], ARGV[2]
		for _, f in ipairs{string.find, string.match, string.gsub, string.format, struct.pack, struct.unpack} do
			pcall(f, a, b, b) pcall(f, a, b, 1)
		end
		for _, f in ipairs{cjson.decode, cmsgpack.unpack, tonumber} do pcall(f, a) end
		assert(cjson.decode(cjson.encode(a)) == a and cmsgpack.unpack(cmsgpack.pack(a)) == a)`)
	f.Add(`{"a":[1e3,"\ud83d\ude00",null]}`, "^(%b{})%f[%z]()[^%d-]*%1")
	f.Add("%-5.2f%q", "1")
	f.Add(">!4Bc0si3", "\x01ab\x00cdefg")
	f.Add("\x82\xa1a\x91\xcd\x01\x02\x01\xc3", ".-")
	f.Fuzz(func(t *testing.T, a, b string) {
		reply, err := script.run(t.Context(), Call{Args: [][]byte{[]byte(a), []byte(b)}}, smallLimits)
		if !errors.As(err, new(*LimitError)) {
			require.NoError(t, err)
			require.Equal(t, "$-1\r\n", string(reply))
		}
	})
}

// LUA-3
func TestNothingLeaksIntoTheNextRun(t *testing.T) {
	// reachable passes every table that a script can get hold of to visit.
	const walk = `local seen = {}
		local function walk(t, visit)
			if type(t) ~= 'table' or seen[t] then return end
			seen[t] = true
			for k, v in pairs(t) do walk(v, visit) end
			walk(getmetatable(t), visit)
			visit(t)
		end
		local function reachable(visit)
			for _, v in pairs{_G, '', 0, true, type, cjson.null} do walk(v, visit) walk(getmetatable(v), visit) end
			walk(getmetatable(nil), visit)
		end `
	observe := mustCompile(t, walk+`local r = {}
		reachable(function(t) for k, v in pairs(t) do r[#r + 1] = k end end)
		return {#r, KEYS, ARGV, math.random(1e9), cjson.encode(1/3), false, getmetatable(ARGV) == nil}`)
	vandalize := mustCompile(t, walk+`
		reachable(function(t)
			pcall(function() t.leak = 1 end) pcall(function() t[next(t)] = nil end) pcall(function() function t:m() end end)
			pcall(function() setmetatable({}, {__newindex = t}).leak = 1 end)
			pcall(rawset, t, 'leak', 1) pcall(table.insert, t, 1) pcall(setmetatable, t, {leak = 1})
		end)
		pcall(loadstring('leak = 1'))
		redis.setresp(3) math.randomseed(5) cjson.encode_number_precision(2)
		error('done', 0)`)
	box := newSandbox()
	run := func(script *Script) string {
		reply, err := box.run(t.Context(), script, testCall(resp.V3), defaultLimits)
		require.NoError(t, err)
		box.reset()
		return string(reply)
	}
	before := run(observe)
	require.Regexp(t, `^\*7\r\n:1\d\d\r\n`, before)
	require.Contains(t, run(vandalize), "-ERR done")
	assert.Equal(t, before, run(observe))
}

func TestSeedDeterminesRandomNumbers(t *testing.T) {
	script := mustCompile(t, "return math.random(1e9)")
	draw := func(seed uint64) string {
		reply, err := script.Run(t.Context(), Call{Seed: seed})
		require.NoError(t, err)
		return string(reply)
	}
	assert.Equal(t, draw(1), draw(1))
	assert.NotEqual(t, draw(1), draw(2))
}

func TestGoroutinesShareAScript(t *testing.T) {
	script := mustCompile(t, "local t = {} t.v = redis.call('echo', ARGV[1]) .. '!' return t.v")
	var group sync.WaitGroup
	for i := range 8 {
		group.Go(func() {
			for range 100 {
				reply, err := script.Run(t.Context(), Call{Args: [][]byte{fmt.Append(nil, i)}, Command: emptyStore})
				assert.NoError(t, err)
				assert.Equal(t, fmt.Sprintf("$2\r\n%d!\r\n", i), string(reply))
			}
		})
	}
	group.Wait()
}

func TestAnEndedContextStartsNoScript(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := mustCompile(t, "return 1").Run(ctx, Call{})
	assert.Equal(t, context.Canceled, err)
}

func TestSmallScriptsReserveNothing(t *testing.T) {
	call := testCall(resp.V2)
	call.Reserve = func(int) error { return errors.New("asked") }
	_, err := mustCompile(t, tokenBucket).Run(t.Context(), call)
	assert.NoError(t, err)
}

const tokenBucket = `
local capacity, now = tonumber(ARGV[1]), 1700000000.25
local stored = redis.call('mget', KEYS[1] .. ':tokens', KEYS[1] .. ':time')
local elapsed = math.max(0, now - (tonumber(stored[2]) or now))
local tokens = math.min(capacity, (tonumber(stored[1]) or capacity) + elapsed * 0.5)
if tokens < 1 then
	return {0, tostring((1 - tokens) / 0.5)}
end
redis.call('echo', tokens - 1)
redis.call('echo', now)
return {1, tostring(tokens - 1)}`

func BenchmarkRun(b *testing.B) {
	for name, source := range map[string]string{"empty": "return 1", "token bucket": tokenBucket} {
		b.Run(name, func(b *testing.B) {
			script, call := mustCompile(b, source), testCall(resp.V2)
			b.ReportAllocs()
			for b.Loop() {
				if _, err := script.Run(b.Context(), call); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkCompile(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		mustCompile(b, tokenBucket)
	}
}
