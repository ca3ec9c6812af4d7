package backups

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/locks"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/registers"
)

// contents is the backup that a cluster is restored from.
type contents struct {
	// id identifies the restore. base is above all versions of the old cluster.
	id, base uint64
	// pairs are puts with their versions.
	pairs []*kvpb.Op
}

// VersionBase returns a version that is below all writes to the restored cluster.
func (c *contents) VersionBase() uint64 { return c.base }

const (
	// maxCommands limits how many restore commands are started at random, some of them while an
	// earlier one is still running.
	maxCommands = 4
	// maxDelay limits the pauses of a slow command.
	maxDelay = 500 * time.Millisecond
	// upgradePause is the pause before a retry if the cluster's feature level is too low.
	upgradePause = 200 * time.Millisecond
	// processSlot is reserved by package workload.
	processSlot = 2
)

// restoreClient restores a backup with one or more commands. The other clients are paused at least
// until the restore has begun, because a cluster with keys rejects it.
type restoreClient struct {
	*workload.Caller
	run       *workload.Run
	registers *registers.Driver
	backup    *contents
	random    *rand.Rand
	// commands counts the commands that were started.
	commands int
	// early lets the other clients work as soon as the restore has begun.
	early bool
	// last is the last response that did not complete a request.
	last  string
	ended bool
}

func newRestoreClient(run *workload.Run, from *contents) *restoreClient {
	r := &restoreClient{
		Caller: run.NewCaller(processSlot, time.Second), run: run, registers: workload.DriverOf[*registers.Driver](run),
		backup: from, random: netsim.NewStream(run.Plan.Seed, "restore"), last: "none yet",
	}
	r.early = r.random.IntN(2) == 0
	run.Pause()
	// The history starts with the contents of the backup.
	for _, p := range from.pairs {
		in := history.Input{Kind: history.Put, Key: string(p.Key), Value: string(p.Value)}
		id := run.Recorder.Invoke(uint64(run.Plan.Clients+processSlot), in, 0)
		run.Recorder.Complete(id, history.OK, history.Result{Version: p.Version}, "", 0)
	}
	return r
}

func (r *restoreClient) start() {
	r.run.AddWork()
	r.Start()
	r.After(0, r.begin)
}

// restoreCommand starts or resumes the restore. Like kv/client, it is a shell around core.Restorer.
type restoreCommand struct {
	*restoreClient
	core *core.Restorer
	// killed is set once the command has stopped. Its requests may still arrive.
	killed bool
}

func (r *restoreClient) begin() {
	r.commands++
	c := &restoreCommand{restoreClient: r, core: core.NewRestorer(r.backup.id, r.run.Addresses())}
	if pairs, ok := r.run.Plan.Limits[limits.RestorePairs]; ok {
		c.core.BatchPairs = pairs
		r.run.CountLimit(limits.RestorePairs, len(r.backup.pairs))
	}
	c.each([]*core.RestoreRequest{c.core.Table()}, func() {
		c.each(c.core.Begin(0), func() {
			c.each(c.core.Begin(r.backup.base), func() {
				if r.early {
					r.run.Unpause(func() {})
				}
				c.each(c.core.Put(r.backup.pairs), func() { c.each(c.core.End(), r.end) })
			})
		})
	})
}

// each sends requests until all have succeeded, and then calls then. It may start another command
// meanwhile.
func (c *restoreCommand) each(requests []*core.RestoreRequest, then func()) {
	if c.commands < maxCommands && c.random.IntN(6) == 0 {
		kill := c.random.IntN(2) == 0
		c.After(time.Duration(c.random.Int64N(int64(50*time.Millisecond))), func() {
			c.killed = c.killed || kill
			c.begin()
		})
	}
	if c.random.IntN(4) == 0 { // a slow machine: another command may be far ahead
		c.After(time.Duration(c.random.Int64N(int64(maxDelay))), func() { c.sendAll(requests, then) })
		return
	}
	c.sendAll(requests, then)
}

func (c *restoreCommand) sendAll(requests []*core.RestoreRequest, then func()) {
	left := len(requests)
	if left == 0 {
		then()
	}
	for _, q := range requests {
		c.send(q, func() {
			left--
			if left == 0 {
				then()
			}
		})
	}
}

func (c *restoreCommand) send(q *core.RestoreRequest, then func()) {
	address, req, pause, needed := q.Next(c.random)
	if !needed {
		then()
		return
	}
	c.After(pause, func() {
		if !c.killed {
			c.Call(address, req, func(resp *kvpb.Response) { c.handle(q, resp, then) })
		}
	})
}

func (c *restoreCommand) handle(q *core.RestoreRequest, resp *kvpb.Response, then func()) {
	if c.killed {
		return
	}
	done, reason, message := q.Answered(resp)
	switch {
	case !done:
		c.last = message
		c.send(q, then)
	case reason == 0:
		then()
	case resp.RejectionReason() == kvpb.Reason_FEATURE_LEVEL_TOO_LOW:
		// An initial member was late. The cluster raises its feature level once all are up.
		c.last, c.killed = message, true
		c.After(upgradePause, c.begin)
	default:
		c.last = message
		c.run.Abort(verdict.Violationf(Oracle, "refused", "a new cluster rejected a restore: %s", message))
	}
}

// end reads all keys and unpauses the clients.
func (r *restoreClient) end() {
	if r.ended {
		return
	}
	r.ended = true
	r.run.DoneWork()
	r.run.Unpause(func() {
		for i, key := range r.keys() {
			r.registers.Read(1+i%r.run.Plan.Clients, key)
		}
	})
}

// keys returns the keys of the backup and of the plan's operations, sorted.
func (r *restoreClient) keys() []string {
	keys := slices.Clone(r.run.Keys)
	for _, p := range r.backup.pairs {
		if !locks.OwnsKey(string(p.Key)) {
			keys = append(keys, string(p.Key))
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// addFinalReads adds a final read of each key that only the backup has.
func (r *restoreClient) addFinalReads() {
	for i, key := range r.keys() {
		if !slices.Contains(r.run.Keys, key) {
			r.registers.AddFinal(1+i%r.run.Plan.Clients, history.Get, key)
		}
	}
}
