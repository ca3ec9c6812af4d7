package play

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

const second = int64(1e6)

// story writes, cuts the leader off, writes again, and reconnects it.
func story() *Script {
	return &Script{Cluster: Group, Seed: 1, Actions: []Action{
		{At: 2 * second, Do: Write, Key: "k1", Value: "one"},
		{At: 3 * second, Do: Cut, Node: 3},
		{At: 5 * second, Do: Write, Key: "k1", Value: "two"},
		{At: 7 * second, Do: Reconnect, Node: 3},
		{At: 8 * second, Do: Read, Key: "k1"},
	}}
}

func recorded(t *testing.T, s *Script, length time.Duration, final bool) *Recording {
	t.Helper()
	rec, err := Run(s, length, final)
	require.NoError(t, err)
	return rec
}

// PLAY-1: the same script gives the same recording.
func TestSameScriptSameRecording(t *testing.T) {
	for _, s := range []*Script{story(), {Cluster: Partitions, Seed: 2}, {Cluster: Drawn, Seed: 3}, {Cluster: DrawnPartitions, Seed: 4}} {
		require.Equal(t, recorded(t, s, 6*time.Second, true), recorded(t, s, 6*time.Second, true), s.Cluster)
	}
}

// PLAY-2: neither later actions nor a longer run change what was before.
func TestLaterActionsChangeNothingBefore(t *testing.T) {
	for _, cluster := range []Cluster{Group, Partitions} {
		s := story()
		s.Cluster = cluster
		s.Actions = append(s.Actions[:2], Action{At: 3 * second, Do: Trouble, Seed: 5})
		before := recorded(t, s, 6*time.Second, false)
		s.Actions = append(s.Actions, Action{At: 6 * second, Do: Kill, Node: 1}, Action{At: 7 * second, Do: Trouble, Seed: 6})
		after := recorded(t, s, 20*time.Second, false)
		after.trim(6 * second)
		after.Healed, before.Entries, after.Entries = before.Healed, nil, nil // entries have no time
		require.Equal(t, before, after)
	}
}

// Goal: the sentences tell the story. Method: some that must be there, in this order.
func TestSentencesDescribeWhatHappens(t *testing.T) {
	text := ""
	for _, e := range recorded(t, story(), 10*time.Second, true).Events {
		text += fmt.Sprintln(e.Text)
	}
	for _, want := range []string{
		"Node 3 heard no leader for 741 ms, and asks the others whether they would vote for it.",
		"Node 3 leads term 2: a majority of the 3 members voted for it.",
		"The entry k1 = one is on 2 of 3 disks: it is committed.",
		"Node 3 is cut off from the other nodes. Clients still reach it.",
		"Node 3 no longer leads: it did not hear from a majority for too long.",
		"leads term 3",
		"The entry k1 = two is on 2 of 3 disks: it is committed.",
		"Node 3 is connected to the others again.",
		"The client asked: read k1. The response: k1 = two.",
		"All faults end.",
	} {
		_, rest, found := strings.Cut(text, want)
		require.True(t, found, "%q is missing, or too early, in:\n%s", want, text)
		text = rest
	}
}

// Goal: partitions move when an operator asks for it, or a node stays away. Method: a node joins,
// another is drained.
func TestPartitionsMove(t *testing.T) {
	s := &Script{Cluster: Partitions, Seed: 1, Actions: []Action{{At: 3 * second, Do: Write, Key: "k", Value: "v"}, {At: 4 * second, Do: Join, Node: 6}, {At: 8 * second, Do: Drain, Node: 1}}}
	rec := recorded(t, s, 30*time.Second, true)
	require.Equal(t, string(verdict.Pass), rec.Verdict.Outcome, "%v", rec.Verdict.Reasons)
	holds := map[int]map[uint64]bool{}
	for _, r := range rec.Replicas {
		if holds[r.Node] == nil {
			holds[r.Node] = map[uint64]bool{}
		}
		holds[r.Node][r.Group] = r.Role != ""
		if r.Role == "" {
			delete(holds[r.Node], r.Group)
		}
	}
	require.Empty(t, holds[1])
	require.NotEmpty(t, holds[6])
}

// PLAY-4: the plan of a script can be written and read, and then takes the same course.
func TestPlansReplay(t *testing.T) {
	for _, cluster := range []Cluster{Group, Partitions} {
		s := story()
		s.Cluster = cluster
		s.Actions = append(s.Actions, Action{At: 8 * second, Do: Trouble, Seed: 7})
		p, err := s.Build(12 * time.Second)
		require.NoError(t, err)
		var file bytes.Buffer
		require.NoError(t, p.Encode(&file))
		text := file.String()
		again, err := plan.Decode(&file)
		require.NoError(t, err)
		result := sim.Execute(again, sim.Options{})
		require.Equal(t, sim.Execute(p, sim.Options{}).TraceHash, result.TraceHash)
		require.Contains(t, []verdict.Outcome{verdict.Pass, verdict.Vacuous}, result.Verdict.Outcome, "%v", result.Verdict.Reasons)
		opened := recorded(t, &Script{Cluster: Planned, Plan: text}, 0, true)
		require.Equal(t, recorded(t, s, 12*time.Second, true), opened)
	}
}

// PLAY-3: what exceeds the limits or makes no sense is refused, with a reason.
func TestBadScriptsAreRejected(t *testing.T) {
	long := strings.Repeat("x", MaxText+1)
	for want, s := range map[string]*Script{
		"cluster \"moon\" is not known":   {Cluster: "moon"},
		"seed 9007199254740992 is too":    {Cluster: Group, Seed: 1 << 53},
		"there are 501 actions":           {Cluster: Group, Actions: make([]Action, MaxActions+1)},
		"out of order":                    {Cluster: Group, Actions: []Action{{At: 2, Do: Read, Key: "k"}, {At: 1, Do: Read, Key: "k"}}},
		"the action \"melt\" is not":      {Cluster: Group, Actions: []Action{{Do: "melt"}}},
		"there is no node 4, use 1 to 3":  {Cluster: Group, Actions: []Action{{Do: Cut, Node: 4}}},
		"needs a cluster with partitions": {Cluster: Group, Actions: []Action{{Do: Drain, Node: 1}}},
		"not a spare node":                {Cluster: Partitions, Actions: []Action{{Do: Join, Node: 5}}},
		"nothing to end at node 1":        {Cluster: Group, Actions: []Action{{Do: Restart, Node: 1}}},
		"already done to node 1":          {Cluster: Group, Actions: []Action{{Do: Cut, Node: 1}, {Do: Cut, Node: 1}}},
		"the key is empty":                {Cluster: Group, Actions: []Action{{Do: Read}}},
		"longer than 200 bytes":           {Cluster: Group, Actions: []Action{{Do: Write, Key: "k", Value: long}}},
		"was written before":              {Cluster: Group, Actions: []Action{{Do: Write, Key: "k", Value: "v"}, {Do: Write, Key: "j", Value: "v"}}},
		"written by the last check":       {Cluster: Group, Actions: []Action{{Do: Write, Key: "k", Value: "final-1"}}},
		"reading a plan":                  {Cluster: Planned, Plan: "{"},
	} {
		_, err := Run(s, 10*time.Second, false)
		require.ErrorContains(t, err, want)
	}
	for _, length := range []time.Duration{0, -1, MaxLength + 1} {
		_, err := Run(story(), length, false)
		require.ErrorContains(t, err, "use up to 2m0s")
	}
	p := plan.Draw(1)
	p.HealAt = MaxLength + 1
	var file bytes.Buffer
	require.NoError(t, p.Encode(&file))
	_, err := Run(&Script{Cluster: Planned, Plan: file.String()}, 0, false)
	require.ErrorContains(t, err, "use `holdfast sim replay`")
}

// Goal: an inconclusive verdict says what to do. Method: no request, and a fault that has no time.
func TestInconclusiveVerdictsSayWhatToDo(t *testing.T) {
	s := &Script{Cluster: Group, Seed: 1, Actions: []Action{{At: 3*second - 1, Do: Slow, Node: 1}}}
	rec := recorded(t, s, 3*time.Second, true)
	require.Equal(t, "vacuous", rec.Verdict.Outcome)
	require.Equal(t, []string{
		"No client request was answered: write or read a key first.",
		"\"slow-disk\" had no effect yet: let more time pass, or write something meanwhile.",
		"No write was at risk: write a key before a fault, and leave it unchanged afterwards.",
	}, rec.Verdict.Reasons)
}

// Goal: a violation is reported at its time, even while the cluster keeps running. Method: the
// verdict of a run with a violation, made up.
func TestViolationsAreReported(t *testing.T) {
	bad := verdict.Violationf("election-safety", "two-leaders", "nodes 1 and 2 both lead term 4\nmore").On(0, 2)
	bad.At = 2 * second * 1000
	v := verdict.Judge(verdict.Case{Violations: []verdict.Violation{*bad}})
	rec := &Recording{Length: 5 * second}
	rec.addVerdict(&v, nil, nil)
	rec.trim(3 * second)
	require.Equal(t, "violation", rec.Verdict.Outcome)
	require.Empty(t, rec.Verdict.Reasons)
	require.Equal(t, []Violation{{
		At: 2 * second, Oracle: "election-safety", Promise: report.Property("election-safety"), Message: "nodes 1 and 2 both lead term 4", Node: 2,
	}}, rec.Verdict.Violations)
	require.Equal(t, "A guarantee is violated: “"+report.Property("election-safety")+"” nodes 1 and 2 both lead term 4", rec.Events[0].Text)
	rec.trim(1 * second)
	require.Zero(t, rec.Verdict)
}

// Goal: a wrong answer is explained by the requests around it. Method: a history with an old read.
func TestWrongResponsesAreExplained(t *testing.T) {
	r := history.NewRecorder()
	at := int64(0)
	for _, op := range []struct {
		in  history.Input
		out history.Result
	}{
		{history.Input{Kind: history.Put, Key: "k", Value: "old"}, history.Result{}},
		{history.Input{Kind: history.Put, Key: "k", Value: "new"}, history.Result{}},
		{history.Input{Kind: history.Get, Key: "k"}, history.Result{Found: true, Value: "old"}},
	} {
		at += second * 1000
		id := r.Invoke(1, op.in, at)
		r.Complete(id, history.OK, op.out, "", at+1e6)
	}
	h := r.History(history.Header{})
	found := linear.Check(h, linear.Options{}).Findings
	require.Len(t, found, 1)
	v := verdict.Judge(verdict.Case{Violations: []verdict.Violation{found[0].Violation()}})
	rec := &Recording{}
	rec.addVerdict(&v, found, h)
	bad := rec.Verdict.Violations[0]
	require.Equal(t, "Client 1 asked at 3.000 s: read k. The response at 3.001 s: k = old. "+
		"No order of the requests explains this response: the value was already overwritten, or not yet written.", bad.Message)
	require.Contains(t, bad.Others, "Client 1 asked at 2.000 s: write k = new. The response at 2.001 s: done.")
}

// Goal: a node that restarts has lost no election. Method: the leader is killed.
func TestRestartsAreNoElections(t *testing.T) {
	s := &Script{Cluster: Group, Seed: 1, Actions: []Action{{At: 3 * second, Do: Kill, Node: 3}, {At: 3*second + 1, Do: Restart, Node: 3}}}
	rec := recorded(t, s, 4*time.Second, false)
	for _, e := range rec.Events {
		require.NotContains(t, e.Text, "no longer leads")
	}
	of3 := slices.DeleteFunc(rec.Replicas, func(s ReplicaState) bool { return s.Node != 3 })
	require.Equal(t, "follower", of3[len(of3)-1].Role)
}
