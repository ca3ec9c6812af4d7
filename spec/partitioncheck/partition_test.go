package partitioncheck_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/spec"
)

// breaches has, for each rule, events that break it. They continue from newRig. A remark may follow
// the rule after a space.
var breaches = map[string]func(r *rig){
	"Send/in-progress": func(r *rig) { o := r.Call(put(1, "a")); o.Fail(); o.Send(put(1, "a")) },
	"Send/same-ticket": func(r *rig) { o := r.Call(put(1, "a")); o.Send(put(1, "a")); o.Send(put(2, "a")) },
	"Send/same-ticket without a session": func(r *rig) {
		req := put(0, "a")
		req.Session = 0
		o := r.Call(req)
		o.Send(req)
		o.Send(req)
	},
	"Send/unused-ticket":     func(r *rig) { r.arrive(put(1, "a")); r.Call(put(1, "b")).Send(put(1, "b")) },
	"Return/was-answered":    func(r *rig) { o := r.Call(put(1, "a")); o.Send(put(1, "a")); o.Return(2) },
	"Fail/all-rejected":      func(r *rig) { o := r.Call(put(1, "a")); o.Send(put(1, "a")); o.Fail() },
	"Receive/delivered-once": func(r *rig) { r.arrive(put(1, "a")).Receive() },

	"Propose/pending-write":     func(r *rig) { q := r.arrive(put(1, "a")); q.Respond(notLeader); r.propose(r.leader, q) },
	"Propose/no-entry-in-doubt": func(r *rig) { q := r.arrive(put(1, "a")); r.propose(r.leader, q); r.propose(r.leader, q) },
	"Propose/not-executed":      func(r *rig) { q := r.arrive(put(1, "a")); r.execute(q, stores("a")); r.propose(r.leader, q) },
	"Propose/next-entry":        func(r *rig) { r.replicate(); r.propose(r.learner, r.arrive(put(1, "a"))) },

	"Respond/own-result before the entry is applied": func(r *rig) {
		q := r.arrive(put(1, "a"))
		r.propose(r.leader, q)
		q.Respond(stored(2))
	},
	"Respond/own-result of another write": func(r *rig) {
		first, second := r.arrive(put(1, "a")), r.arrive(put(2, "b"))
		index := r.execute(first, stores("a"))
		r.execute(second, stores("b"))
		second.Respond(stored(index))
	},
	"Reject/no-entry-in-doubt": func(r *rig) { q := r.arrive(put(1, "a")); r.propose(r.leader, q); q.Respond(notLeader) },
	"Reject/not-executed":      func(r *rig) { q := r.arrive(put(1, "a")); r.execute(q, stores("a")); q.Respond(notLeader) },

	"RespondToGet/pending-get": func(r *rig) { r.Call(get()).Send(get()).RespondToGet(r.leader, r.grantedRead(), found(1, "")) },
	"RespondToGet/read-began-later": func(r *rig) {
		read := r.grantedRead()
		r.arrive(get()).RespondToGet(r.leader, read, found(1, ""))
	},
	"RespondToGet/read-index-applied": func(r *rig) {
		r.execute(nil, stores("a"))
		r.arrive(get()).RespondToGet(r.leader, r.grantedRead(), found(1, ""))
	},
	"RespondToGet/was-applied": func(r *rig) {
		r.propose(r.leader, nil)
		r.commit()
		r.arrive(get()).RespondToGet(r.leader, r.grantedRead(), found(2, ""))
	},
	"RespondToGet/plain-map-result": func(r *rig) {
		r.execute(nil, stores("a"))
		r.arrive(get()).RespondToGet(r.leader, r.grantedRead(), found(2, "b"))
	},

	"Apply/within-commit": func(r *rig) { r.propose(r.leader, nil); r.apply(stores("a")) },
	"Apply/within-commit with other contents": func(r *rig) {
		r.replicate()
		r.log[0].Data = []byte("damaged")
		r.learner.Apply(r.history[0])
	},
	"Apply/next-entry": func(r *rig) { r.leader.Apply(r.history[0]) },
	"Apply/session-open": func(r *rig) {
		r.execute(r.arrive(put(1, "a")), skips(machine.StatusSessionUnknown))
		r.execute(r.arrive(put(2, "a")), stores("a"))
	},
	"Apply/not-acknowledged": func(r *rig) {
		second := put(2, "b")
		second.Acked = 1
		r.execute(r.arrive(put(1, "a")), stores("a"))
		r.execute(r.arrive(second), stores("b"))
		r.execute(r.arrive(put(1, "a")), stores("a"))
	},
	"Apply/first-execution": func(r *rig) {
		r.execute(r.arrive(put(1, "a")), stores("a"))
		r.execute(r.arrive(put(1, "a")), stores("a"))
	},
	"Apply/saved-result": func(r *rig) {
		index := r.execute(r.arrive(put(1, "a")), stores("a"))
		r.execute(r.arrive(put(2, "b")), stores("b"))
		r.execute(r.arrive(put(2, "b")), repeats(index))
	},
	"Apply/plain-map-result of a deletion":        func(r *rig) { r.execute(r.arrive(erase(1)), deletes(true)) },
	"Apply/plain-map-result of a compare-and-set": func(r *rig) { r.execute(r.arrive(swap(1, "a", "b")), stores("b")) },
	"Apply/plain-map-effect":                      func(r *rig) { r.execute(r.arrive(put(1, "a")), stores("b")) },
	"Apply/plain-map-effect on another replica": func(r *rig) {
		r.execute(nil, stores("a"))
		r.replicate()
		r.learner.Apply(r.history[0])
		r.history[1].Values[0].Value = []byte("b")
		r.learner.Apply(r.history[1])
	},
	"Apply/deterministic": func(r *rig) {
		r.replicate()
		r.history[0].Result.Session = 0
		r.learner.Apply(r.history[0])
	},
	"LoadState/was-applied": func(r *rig) { r.propose(r.leader, nil); r.commit(); r.learner.Load(2, 1) },
}

// satisfiedByConstruction are the guards that no events can break, because the translation only
// takes the step if they hold. What they forbid shows as another rejection.
var satisfiedByConstruction = map[string]bool{
	"Call/new-operation": true, "Send/own-request": true, "Receive/was-sent": true,
	"Propose/one-command":   true,                                                          // LeaderAppend/append-only
	"Complete/was-appended": true, "Complete/same-index": true, "Complete/same-term": true, // Respond/own-result
	"LoseProposal/same-index": true, "LoseProposal/other-term": true, // Reject/no-entry-in-doubt
	"Respond/same-write": true, // Respond/own-result
}

// Goal: the translation lets each guard do its work (PCHK-1 to PCHK-3).
func TestEachBrokenRuleIsRejected(t *testing.T) {
	broken := maps.Clone(satisfiedByConstruction)
	for name, breach := range breaches {
		rule, _, _ := strings.Cut(name, " ")
		broken[rule] = true
		t.Run(name, func(t *testing.T) {
			r := newRig()
			require.Empty(t, r.rejections)
			breach(r)
			require.Len(t, r.rejections, 1)
			require.Equal(t, rule, r.rejections[0].Rule, r.rejections[0].Message)
		})
	}
	for _, step := range spec.Partition().OwnSteps() {
		for _, guard := range step.Guards {
			require.True(t, broken[step.Name+"/"+guard.Name], "no test breaks %s/%s", step.Name, guard.Name)
		}
	}
}

// Goal: a rejection says what happened to which write, and is final (PCHK-4).
func TestTheFirstRejectionIsReportedOnce(t *testing.T) {
	r := newRig()
	breaches["Apply/first-execution"](r)
	r.leader.Load(9, 9)
	require.False(t, r.Active())
	require.Len(t, r.rejections, 1)
	require.Regexp(t, `^the guard first-execution in partition.spec forbids the step Apply\(n=1, e=\[entries up to 3 of term 1\], `+
		`outcome=Executed, result=hash \w+, keys=\d+\)\nrequest 2 has sequence number 1 in session 77, and belongs to operation 1\n`+
		`operation 1 is a put of key "k" with 2 requests, and was first executed by entry 2$`, r.rejections[0].Message)
}

// Goal: what correct clients and nodes do is accepted. Method: a write that is rejected, gets a new
// number, meets a lock, is executed, joined and repeated. The other operations and a snapshot
// follow.
func TestRetriesAndSnapshotsAreAccepted(t *testing.T) {
	r := newRig()
	o := r.Call(put(1, "a"))
	rejected := o.Send(put(1, "a"))
	rejected.Receive()
	rejected.Respond(notLeader)
	o.Send(put(2, "a")) // This one is lost.
	first, joined, late := r.arrive(put(2, "a")), r.arrive(put(2, "a")), r.arrive(put(2, "a"))
	r.execute(first, skips(machine.StatusBlocked))
	index := r.execute(first, stores("a"))
	first.Respond(&kvpb.Response{Code: kvpb.Code_OUTCOME_UNKNOWN})
	joined.Respond(stored(index))
	r.execute(late, repeats(index))
	late.Respond(stored(index))
	o.Return(index)

	r.execute(r.arrive(swap(3, "b", "c")), machine.AppliedEntry{Result: machine.Result{
		Status: machine.StatusConditionFailed, Ops: []machine.OpResult{{Found: true, Value: []byte("a")}},
	}})
	r.execute(r.arrive(swap(4, "a", "b")), stores("b"))
	r.arrive(get()).RespondToGet(r.leader, r.grantedRead(), found(r.last(), "b"))
	r.execute(r.arrive(erase(5)), deletes(true))
	r.arrive(get()).RespondToGet(r.leader, r.grantedRead(), found(r.last(), ""))

	r.replicate()
	r.learner.Load(index, 1)
	for _, e := range r.history[index:] {
		r.learner.Apply(e)
	}
	require.Empty(t, r.rejections)
	taken := maps.Collect(r.Taken())
	require.Equal(t, []int64{2, 1, 2, 11}, []int64{taken["Respond"], taken["Return"], taken["RespondToGet"], taken["Apply"]})
}
