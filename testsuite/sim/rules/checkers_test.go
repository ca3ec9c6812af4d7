package rules_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules/consensus"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules/storage"
)

// elections runs three nodes whose leader restarts repeatedly, and returns the fingerprint of the
// first violation and the evidence. The planted bugs test the rules against faulty code; here the
// checker is shown a falsified run instead.
func elections(t *testing.T, newChecker func(*rules.Env) rules.Checker) (fingerprint string, evidence *verdict.Evidence) {
	p := &plan.Plan{Version: plan.Version, Seed: 1, Nodes: 3, HealAt: time.Minute, Settings: plan.ServerSettings()}
	p.Settings.SegmentBytes, p.Settings.CompactBytes = 1<<10, 64
	world, o := netsim.New(p.Seed, netsim.DefaultConfig()), oracle.New(1)
	o.Mute = func(name string) bool { return name != rules.Oracle }
	o.Report = func(v *verdict.Violation) { fingerprint = v.Fingerprint }
	watcher := &rules.Watcher{Watcher: o}
	c := cluster.New(world, p, watcher)
	o.Watch(c)
	watcher.Add(newChecker(&rules.Env{Cluster: c, Oracle: o}))
	require.NoError(t, c.Start())
	for range 20 {
		world.RunUntil(world.Now().Add(time.Second))
		require.NoError(t, c.Process(c.Leader()).Restart())
	}
	return fingerprint, &o.Evidence
}

type hooks interface {
	rules.RaftHook
	rules.PersistHook
	rules.ReceiveHook
	rules.TurnHook
}

// falsified changes what a checker sees.
type falsified struct {
	hooks
	event   func(*raft.Event)
	persist func(*raft.Persist)
	deaf    bool
}

func (f falsified) RaftEvent(group raft.GroupID, id raft.ReplicaID, e raft.Event) {
	if f.event != nil {
		f.event(&e)
	}
	f.hooks.RaftEvent(group, id, e)
}

func (f falsified) Written(group raft.GroupID, id raft.ReplicaID, p *raft.Persist) {
	changed := *p
	if f.persist != nil {
		f.persist(&changed)
	}
	f.hooks.Written(group, id, &changed)
}

func (f falsified) Receiving(m *cluster.Member, from env.NodeID, payload []byte) {
	if !f.deaf {
		f.hooks.Receiving(m, from, payload)
	}
}

func (f falsified) Recovered(m *cluster.Member) {
	if h, ok := f.hooks.(rules.RecoveryHook); ok {
		h.Recovered(m)
	}
}

func changeMessages(t raft.MessageType, change func(*raft.Message)) func(*raft.Event) {
	return func(e *raft.Event) {
		if e.Kind == raft.EventSend && e.Message.Type == t {
			m := *e.Message
			change(&m)
			e.Message = &m
		}
	}
}

func forgetVote(p *raft.Persist) { p.State.Vote = 0 }

func TestTheRulesOfConsensusRejectFalsifiedRuns(t *testing.T) {
	for want, f := range map[string]falsified{
		"":                           {},
		"rules/vote-not-durable":     {persist: forgetVote},
		"rules/pre-vote-skipped":     {deaf: true},
		"rules/vote-refused":         {event: changeMessages(raft.MsgPreVoteResp, func(m *raft.Message) { m.Reject = true })},
		"rules/transfer-flag":        {event: changeMessages(raft.MsgVote, func(m *raft.Message) { m.Transfer = true })},
		"rules/append-not-from-log":  {event: changeMessages(raft.MsgAppend, func(m *raft.Message) { m.LogTerm++ })},
		"rules/heartbeat-unanswered": {event: changeMessages(raft.MsgHeartbeatResp, func(m *raft.Message) { m.Round-- })},
	} {
		got, _ := elections(t, func(e *rules.Env) rules.Checker {
			f.hooks = consensus.New(e).(hooks)
			return f
		})
		require.Equal(t, want, got)
	}
}

func TestTheAuditsOfStorageCompareTheDiskWithTheReportedRecords(t *testing.T) {
	got, evidence := elections(t, storage.New)
	require.Empty(t, got)
	require.Positive(t, evidence.Count("audits of the log"))
	require.Positive(t, evidence.Count("audits of the engine"))

	got, _ = elections(t, func(e *rules.Env) rules.Checker {
		return falsified{hooks: storage.New(e).(hooks), persist: forgetVote}
	})
	require.Equal(t, "rules/commit-not-durable", got)
}
