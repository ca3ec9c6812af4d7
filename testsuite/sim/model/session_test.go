package model

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// MODEL-7.
func TestSessionsEndExactlyWhenTheLimitsSay(t *testing.T) {
	type step struct {
		command machine.Command
		result  machine.Result
	}
	open := func(id uint64) step {
		return step{machine.Command{Kind: machine.CmdOpenSession}, machine.Result{Session: id}}
	}
	get := func(id, seq uint64, at time.Duration, status machine.Status) step {
		c := machine.Command{Kind: machine.CmdApply, Session: id, Seq: seq, Time: int64(at), Ops: []kvop.Op{{Kind: kvop.Get, Key: a}}}
		return step{c, machine.Result{Status: status}}
	}
	const ok, unknown, full = machine.StatusOK, machine.StatusSessionUnknown, machine.StatusWindowFull
	large := get(1, 1, 0, ok)
	large.result.Ops = []machine.OpResult{{Value: make([]byte, 2<<10)}}
	for name, c := range map[string]struct {
		want  string
		steps []step
	}{
		"expires":                    {"", []step{get(1, 1, time.Second, ok), get(2, 1, time.Second+1, unknown)}},
		"expires early":              {"model/session/lost", []step{get(1, 1, time.Second, unknown)}},
		"expires late":               {"model/executed/session", []step{get(1, 1, time.Second+1, ok)}},
		"is evicted":                 {"", []step{get(1, 1, 0, ok), open(3), get(2, 1, 0, unknown), get(1, 2, 0, ok)}},
		"another is evicted":         {"model/session/lost", []step{get(1, 1, 0, ok), open(3), get(1, 2, 0, unknown)}},
		"is not evicted":             {"model/executed/session", []step{open(3), get(1, 1, 0, ok)}},
		"is evicted for its results": {"", []step{large, get(1, 2, 0, unknown)}},
		"was never opened":           {"model/executed/session", []step{get(7, 1, 0, ok)}},
		"has a full window":          {"", []step{get(1, 4, 0, ok), get(1, 5, 0, full)}},
		"has too small a window":     {"model/session/window", []step{get(1, 4, 0, full)}},
		"has too large a window":     {"model/session/window", []step{get(1, 5, 0, ok)}},
	} {
		m, got := New(Config{Sessions: SessionLimits{TTL: time.Second, Count: 2, Window: 4, Results: 100}}), ""
		for i, s := range append([]step{open(1), open(2)}, c.steps...) {
			e := raft.Entry{Index: uint64(i + 1), Term: 1, Data: machine.AppendCommand(nil, &s.command)}
			if v := m.Apply(&Entry{Entry: e, Report: &Report{Result: s.result}}); v != nil {
				got = v.Fingerprint
			}
		}
		require.Equal(t, c.want, got, "the session %s", name)
	}
}
