package redis

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/kv/client"
)

// scriptCall is a script that a connection has scheduled outside MULTI.
//
// Some libraries send the scripts of all their callers through one connection. If a script only
// waits for the previous one on its key, both are therefore given to the combiner together.
type scriptCall struct {
	job
	run  *scriptRun
	call *call
	// key selects the queue of the combiner. It is nil if the script has declared no keys.
	key []byte
	// next is the script that may directly follow this one. The reading goroutine sets it.
	next atomic.Pointer[scriptCall]
	// answered is set once the call has its reply.
	answered bool
}

// submitScript schedules EVAL and its variants.
func (c *conn) submitScript(args [][]byte, size int64) (errText string) {
	run, errText := c.parseEval(args)
	if errText != "" {
		return errText
	}
	k := &call{reply: c.reply(), size: size}
	if !c.work.admit(k, demand{writes: !run.readOnly}) {
		return errorText(errNoMemory)
	}
	s, keys := &scriptCall{run: run, call: k}, run.storeKeys()
	s.job = job{run: s.attempt, meter: &meter{conn: c, call: k}}
	if len(keys) > 0 {
		s.key = queueOf(keys[0], run.onlyReads())
	}
	u := &unit{barrier: len(keys) == 0, runExec: s.execute}
	c.work.add(k, keys, u)
	s.follow(c, u)
	c.add(k)
	return ""
}

// planScript plans EVAL and its variants between MULTI and EXEC.
func (c *conn) planScript(args [][]byte) (*plan, string) {
	run, errText := c.parseEval(args)
	if errText != "" {
		return nil, errText
	}
	return &plan{change: run.execute, readOnly: run.readOnly, permit: run.checkPermissions}, ""
}

// follow links the script to its predecessor, if its unit waits for nothing else.
func (s *scriptCall) follow(c *conn, u *unit) {
	if u.barrier {
		return
	}
	u.script = s
	if len(u.after) == 0 || slices.ContainsFunc(u.after, func(other *unit) bool { return other != u.after[0] }) {
		return
	}
	if before := u.after[0].script; before != nil && bytes.Equal(before.key, s.key) {
		before.next.Store(s)
	}
}

// attempt is the function of the job.
func (s *scriptCall) attempt(tx *client.Tx) error {
	r := &s.call.reply
	r.data = r.data[:0]
	if err := s.run.execute(tx, r); err != nil {
		return err
	}
	return s.meter.chargeReply(r)
}

// execute runs the script and those that follow it, unless an earlier script has done that.
func (s *scriptCall) execute(ctx context.Context, _ *meter, _ *reply) {
	defer s.next.Store(nil)
	if s.answered {
		return
	}
	combiner := &s.run.conn.server.combiner
	var calls []*scriptCall
	var jobs []*job
	for next := s; next != nil && len(jobs) < combiner.maxJobs; next = next.next.Load() {
		calls, jobs = append(calls, next), append(jobs, &next.job)
	}
	combiner.do(ctx, s.key, jobs...)
	for _, each := range calls {
		if each != s && errors.Is(each.err, errNoTurn) {
			return // the rest was not applied, and has its own time when its turn comes
		}
		each.answer()
	}
}

// answer replaces the reply of the last attempt if that attempt is not known to have committed.
func (s *scriptCall) answer() {
	s.answered = true
	if s.err == nil {
		return
	}
	s.call.reply.data = nil
	s.call.reply.outcome(s.outcome(s.run.readOnly))
}
