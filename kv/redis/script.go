package redis

import (
	"crypto/sha1"
	"encoding/hex"
	"strings"

	"github.com/holdfastdb/holdfast/kv/lua"
	"github.com/holdfastdb/holdfast/kv/machine"
)

const (
	// compileOverhead estimates the memory that the compiler needs for each byte of a script.
	compileOverhead = 64
	// maxQuickSource is the size of a script that compiles within a few milliseconds.
	maxQuickSource = 32 << 10
)

const errNoScript = "NOSCRIPT No matching script. Please use EVAL."

func init() {
	eval := func(writes bool) *command {
		return &command{arity: -3, writes: writes, submit: (*conn).submitScript, inMulti: (*conn).planScript}
	}
	register(map[string]*command{
		"eval": eval(true), "evalsha": eval(true), "eval_ro": eval(false), "evalsha_ro": eval(false),
		"script": {arity: -2, local: (*conn).manageScripts},
	})
}

// parseEval parses EVAL, EVALSHA or one of their read-only forms, and finds or compiles the script.
func (c *conn) parseEval(args [][]byte) (run *scriptRun, errText string) {
	name, rest := strings.ToLower(string(args[0])), args[3:]
	keys, ok := machine.Integer(args[2])
	switch {
	case !ok:
		return nil, errInteger
	case keys > int64(len(rest)):
		return nil, "ERR Number of keys can't be greater than number of args"
	case keys < 0:
		return nil, "ERR Number of keys can't be negative"
	}
	var script *lua.Script
	if !strings.HasPrefix(name, "evalsha") {
		script, errText = c.loadScript(args[1])
	} else if script = c.findScript(args[1]); script == nil {
		errText = errNoScript
	}
	if errText != "" {
		return nil, errText
	}
	run = &scriptRun{
		script: script, keys: rest[:keys], args: rest[keys:], conn: c, caller: c.caller,
		readOnly: !commands[name].writes || script.NoWrites(),
	}
	return run, c.authorize(run.checkPermissions)
}

func (c *conn) findScript(sha []byte) *lua.Script {
	if len(sha) != 2*sha1.Size {
		return nil
	}
	return c.server.scripts.get(c.caller.Identity(), strings.ToLower(string(sha)))
}

// loadScript returns the compiled form of a script, and keeps it for EVALSHA.
func (c *conn) loadScript(source []byte) (script *lua.Script, errText string) {
	digest := sha1.Sum(source) // the protocol names scripts by this digest
	if script = c.findScript(hex.AppendEncode(nil, digest[:])); script != nil {
		return script, ""
	}
	memory := int64(min(len(source), lua.MaxSource)) * compileOverhead
	if !c.reserve(memory) {
		return nil, errorText(errNoMemory)
	}
	defer c.held.Add(-memory)
	interpreters := c.server.interpreters
	if len(source) > maxQuickSource {
		interpreters = c.server.slowInterpreters
	}
	if interpreters.Acquire(c.alive) != nil {
		return nil, unavailable + errScriptTimeout.Error()
	}
	defer interpreters.Release()
	script, err := lua.Compile(source)
	if err != nil {
		return nil, err.Error()
	}
	c.server.scripts.add(c.caller.Identity(), script)
	return script, ""
}

// manageScripts implements SCRIPT.
func (c *conn) manageScripts(a [][]byte, r *reply) {
	switch sub := strings.ToUpper(string(a[1])); {
	case sub == "LOAD" && len(a) == 3:
		if script, errText := c.loadScript(a[2]); errText != "" {
			r.fail(errText)
		} else {
			r.bulk([]byte(script.SHA()))
		}
	case sub == "EXISTS" && len(a) > 2:
		r.array(len(a) - 2)
		for _, sha := range a[2:] {
			r.boolean(c.findScript(sha) != nil)
		}
	case sub == "FLUSH" && (len(a) == 2 || len(a) == 3 && isSyncOrAsync(a[2])):
		c.server.scripts.flush(c.caller.Identity())
		r.ok()
	case sub == "FLUSH":
		r.fail("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
	case sub == "KILL" && len(a) == 2: // a script that runs for too long is stopped without it
		r.fail("NOTBUSY No scripts in execution right now.")
	default:
		r.fail(unknownSub("SCRIPT", a[1]))
	}
}

func isSyncOrAsync(option []byte) bool {
	return strings.EqualFold(string(option), "SYNC") || strings.EqualFold(string(option), "ASYNC")
}
