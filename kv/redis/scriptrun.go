package redis

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/semaphore"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/lua"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// minInterpreters is the number of scripts that may run at the same time on a small machine.
	minInterpreters = 4
	// maxPrefetched is the number of keys of a script that are read in one round trip before it
	// starts. A script with more keys probably does not read them all.
	maxPrefetched = 32
	// maxScriptKeys bounds the keys that a script reads or writes.
	maxScriptKeys = kvop.MaxOps
)

var (
	errScriptTimeout = temporaryError("the script did not finish in time")
	errScriptKeys    = fmt.Errorf("a script may change %d keys, and use %d: nothing was changed", maxAtomic, maxScriptKeys)
	errScriptValues  = errors.New("a script may read and create 32 MiB of values: nothing was changed")
)

// temporaryError returns the reason why a command was not applied, if another try may succeed.
func temporaryError(why string) error { return &service.Error{Code: service.Unavailable, Message: why} }

// scriptRun is a script together with its arguments and its caller.
type scriptRun struct {
	script     *lua.Script
	keys, args [][]byte
	readOnly   bool
	// conn is charged for memory. caller is who its client was when it sent the command.
	conn   *conn
	caller service.Caller
}

// storeKeys returns the keys of the store that the script has declared.
func (s *scriptRun) storeKeys() [][]byte {
	keys := make([][]byte, len(s.keys))
	for i, key := range s.keys {
		keys[i] = storeKey(key)
	}
	return keys
}

// checkPermissions checks that the client may read the declared keys, which the node may read or
// reserve on its behalf. Each command of the script is authorized when it is called (REDIS-10).
func (s *scriptRun) checkPermissions(permit *auth.Permit) error {
	for _, key := range s.keys {
		if err := permit.CheckKey(storeKey(key), auth.Read); err != nil {
			return err
		}
	}
	return nil
}

// execute runs the script once, as part of a transaction, and appends its reply. If the script
// raises an error, that is its reply, and its earlier writes stay, as in Redis. An error of execute
// must abort the transaction.
func (s *scriptRun) execute(tx *client.Tx, r *reply) error {
	if n := len(s.keys); 0 < n && n <= maxPrefetched {
		if err := tx.PrefetchWithTTL(s.storeKeys()); err != nil {
			return err
		}
	}
	e := &scriptExecution{scriptRun: s, tx: tx, interpreters: s.conn.server.interpreters, charged: tx.Usage().Bytes}
	defer e.end()
	if err := e.resume(); err != nil {
		return err
	}
	began := time.Now()
	data, err := s.script.Run(tx.Context(), lua.Call{
		Keys: s.keys, Args: s.args, Version: r.version, Seed: rand.Uint64(),
		Command: e.command, Reserve: e.reserve, Slow: e.demote,
	})
	s.noteExecution(time.Since(began), e.wrote)
	if _, exceeded := errors.AsType[*lua.LimitError](err); exceeded {
		return jobError{fmt.Errorf("%w: nothing was changed", err)}
	}
	if _, failed := errors.AsType[*client.Error](err); !failed && err != nil && tx.Context().Err() != nil {
		return errScriptTimeout
	}
	r.data = append(r.data, data...)
	return err
}

// scriptExecution is one execution of a script.
type scriptExecution struct {
	*scriptRun
	tx *client.Tx
	// computing is set while the execution holds one of the interpreters.
	interpreters semaphore.Semaphore
	computing    bool
	// wrote is set once the script has called a command that writes.
	wrote bool
	// held is the memory that the execution has reserved. charged is the size of the transaction
	// that is covered by it, or was covered before the script began.
	held    int64
	charged int
	// time is the reply to the first TIME. As in Redis, the clock stands still during a script.
	time []byte
}

// resume waits until the script may use a CPU.
func (e *scriptExecution) resume() error {
	e.computing = e.interpreters.Acquire(e.tx.Context()) == nil
	if !e.computing {
		return errScriptTimeout
	}
	return nil
}

func (e *scriptExecution) suspend() {
	if e.computing {
		e.computing = false
		e.interpreters.Release()
	}
}

// demote makes a slow script compete only with other slow scripts from now on, so that they cannot
// starve the quick ones or the rest of the node.
func (e *scriptExecution) demote() error {
	e.suspend()
	e.interpreters = e.conn.server.slowInterpreters
	return e.resume()
}

func (e *scriptExecution) end() {
	e.suspend()
	e.conn.held.Add(-e.held)
}

func (e *scriptExecution) reserve(bytes int) error {
	if !e.conn.held.TryAdd(int64(bytes), e.conn.held.Budget.Limit) {
		return errNoMemory
	}
	e.held += int64(bytes)
	return nil
}

// command implements redis.call and redis.pcall.
func (e *scriptExecution) command(args [][]byte, version resp.Version) ([]byte, error) {
	if e.tx.Context().Err() != nil {
		return nil, errScriptTimeout
	}
	r := reply{version: version}
	p, errText := e.plan(args, &r)
	if why, temporary := strings.CutPrefix(errText, unavailable); temporary {
		return nil, temporaryError(why) // earlier writes must not stay after such a reply (REDIS-2)
	} else if errText != "" {
		r.fail(errText)
	}
	if p == nil {
		return r.data, nil
	}
	if bytes.EqualFold(args[0], []byte("time")) {
		if e.time == nil {
			p.render(&r, nil)
			e.time = r.data
		}
		return e.time, nil
	}
	e.suspend() // the command may wait for the store
	if err := p.runInTxn(e.tx, &r); err != nil {
		return nil, err
	}
	if err := e.checkUsage(); err != nil {
		return nil, err
	}
	return r.data, e.resume()
}

// localInScripts are the commands without a plan that scripts may call. They do not use the state
// of the connection.
var localInScripts = map[string]bool{"ping": true, "echo": true, "select": true}

// plan returns the authorized plan of a command, or its error. If it needs no plan, its reply is
// appended to r instead.
func (e *scriptExecution) plan(args [][]byte, r *reply) (p *plan, errText string) {
	cmd, errText := check(args)
	switch {
	case cmd == nil && find(args[0]) != nil:
		return nil, "ERR Wrong number of args calling Redis command from script"
	case cmd == nil:
		return nil, "ERR Unknown Redis command called from script: " + strings.TrimPrefix(errText, "ERR ")
	case cmd.plan == nil && localInScripts[strings.ToLower(string(args[0]))]:
		cmd.local(e.conn, args, r)
		return nil, ""
	case cmd.plan == nil:
		return nil, "ERR This Redis command is not allowed from script"
	case cmd.writes && e.readOnly:
		return nil, "ERR Write commands are not allowed from read-only scripts."
	}
	if p, errText = cmd.plan(args); errText == "" {
		errText = errorText(e.caller.Authorize(p.checkPermissions))
	}
	if errText != "" {
		return nil, errText
	}
	e.wrote = e.wrote || cmd.writes
	return p, ""
}

// checkUsage stops a script whose transaction has grown too large, and charges it for the growth.
func (e *scriptExecution) checkUsage() error {
	u := e.tx.Usage()
	switch {
	case u.Writes > maxAtomic || u.Keys > maxScriptKeys:
		return errScriptKeys
	case u.Bytes > maxTxnValues:
		return errScriptValues
	case u.Bytes <= e.charged:
		return nil
	}
	growth := u.Bytes - e.charged
	e.charged = u.Bytes
	return e.reserve(createdCopies * growth)
}
