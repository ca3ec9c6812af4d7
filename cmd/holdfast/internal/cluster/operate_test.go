package cluster

import (
	"context"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

var removal = changeCall(&kvpb.ChangeMembersRequest{Change: &kvpb.ChangeMembersRequest_Remove{Remove: &kvpb.RemoveMember{Node: 3}}})

// testContext is a context that ends only if the test hangs.
func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// Silent and unreachable endpoints do not keep a request from the leader.
func TestSilentEndpointsDoNotBlock(t *testing.T) {
	t.Parallel()
	c := newFakeCluster(t, 2)
	c.nodes[2].silent = true
	for name, address := range map[string]string{
		"never answers": c.nodes[2].address, "never accepts": testport.Listen(t).Addr().String(), "refuses": testport.Address(t),
	} {
		a, err := impatient(address, c.nodes[1].address).run(testContext(t), "x", removal)
		require.NoError(t, err, name)
		require.True(t, a.done, name)
	}
}

// Hints are followed, also to a leader that is not an endpoint. Two nodes that name each other do
// not cause a storm of requests.
func TestHintsAreFollowed(t *testing.T) {
	c := newFakeCluster(t, 3)
	_, err := quick(c.nodes[2].address).run(testContext(t), "x", removal)
	require.NoError(t, err)
	require.Equal(t, 1, c.counted())

	c.nodes[2].hint, c.nodes[3].hint = 3, 2
	seen := 0
	o := quick(c.nodes[2].address)
	o.progress = func(a reply) {
		require.Equal(t, kvpb.Code_NOT_LEADER, a.code)
		seen++
		if seen == 5 {
			c.mu.Lock()
			c.nodes[3].hint = 0
			c.mu.Unlock()
		}
	}
	_, err = o.run(testContext(t), "x", removal)
	require.NoError(t, err)
	require.Equal(t, 2, c.counted())
	o = quick(c.nodes[2].address)
	hint := o.learn("a", reply{code: kvpb.Code_NOT_LEADER, leader: "b"})
	require.Equal(t, "b", hint)
	require.True(t, o.redirected, "at once")
	hint = o.learn("b", reply{code: kvpb.Code_NOT_LEADER, leader: "a"})
	require.Equal(t, "a", hint)
	require.False(t, o.redirected, "after a pause")
}

// CLUS-2: a request that fails says whether it may have had an effect: not if no node accepted it,
// otherwise it is unknown.
func TestFailureReportsWhatIsKnown(t *testing.T) {
	testos.RequireUnix(t, "the error ECONNREFUSED")
	testsize.Require(t, testsize.Full)
	c := newFakeCluster(t, 2)
	answered := false
	ask := func(endpoint string, canceled bool, patience time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		if canceled {
			ctx, cancel = context.WithCancel(t.Context())
			defer time.AfterFunc(patience/3, cancel).Stop()
		}
		o := impatient(endpoint)
		o.progress = func(reply) { // the end comes between two calls
			answered = true
			if canceled {
				cancel()
			}
			<-ctx.Done()
		}
		_, err := o.run(ctx, "remove node 3", removal)
		return err
	}
	c.nodes[2].silent = true
	for name, x := range map[string]struct {
		endpoint string
		reply    *kvpb.ChangeMembersResponse
		code     int
		text     string
	}{
		"refused":       {testport.Address(t), nil, exit.NotApplied, syscall.ECONNREFUSED.Error()},
		"never accepts": {testport.Listen(t).Addr().String(), nil, exit.NotApplied, "no response"},
		"never answers": {c.nodes[2].address, nil, exit.Unknown, "no response"},
		"under way":     {c.nodes[1].address, &kvpb.ChangeMembersResponse{Code: kvpb.Code_OK, Message: "joint"}, exit.Unknown, "last response: joint"},
		"in doubt":      {c.nodes[1].address, &kvpb.ChangeMembersResponse{Code: kvpb.Code_OUTCOME_UNKNOWN}, exit.Unknown, "OUTCOME_UNKNOWN"},
		"from a later version": {
			c.nodes[1].address, &kvpb.ChangeMembersResponse{Code: 99}, exit.Unknown, "99",
		},
		"another change": {
			c.nodes[1].address, &kvpb.ChangeMembersResponse{Code: kvpb.Code_OVERLOADED, Message: "another change"}, exit.NotApplied, "last response: another change",
		},
		"no leader": {c.nodes[1].address, &kvpb.ChangeMembersResponse{Code: kvpb.Code_UNAVAILABLE}, exit.NotApplied, "UNAVAILABLE"},
	} {
		c.reply = func(int) *kvpb.ChangeMembersResponse { return x.reply }
		for _, canceled := range []bool{false, true} {
			patience := 300 * time.Millisecond
			err := ask(x.endpoint, canceled, patience)
			for x.reply != nil && !answered { // the machine is busy
				patience *= 2
				err = ask(x.endpoint, canceled, patience)
			}
			answered = false
			require.Equal(t, x.code, exit.Code(err), "%s: %v", name, err)
			text := exit.Text(err)
			require.Contains(t, text, "remove node 3", name)
			require.Contains(t, text, x.text, name)
			require.Contains(t, text, "\nnext: ", name)
			if canceled {
				require.Contains(t, text, "interrupted before")
			}
			if x.code == exit.Unknown {
				require.Contains(t, text, "continues in the background")
			} else {
				require.Contains(t, text, "nothing was changed")
			}
		}
	}
}

// The outcome stays unknown: a response is lost, and then requests are rejected until the caller
// cancels.
func TestDoubtStays(t *testing.T) {
	c := newFakeCluster(t, 1)
	c.reply = func(n int) *kvpb.ChangeMembersResponse {
		if n == 1 {
			return &kvpb.ChangeMembersResponse{Code: kvpb.Code_OUTCOME_UNKNOWN}
		}
		return &kvpb.ChangeMembersResponse{Code: kvpb.Code_OVERLOADED, Message: "another change is under way"}
	}
	ctx, cancel := context.WithCancel(testContext(t))
	defer cancel()
	o := quick(c.nodes[1].address)
	o.progress = func(a reply) {
		if a.code == kvpb.Code_OVERLOADED {
			cancel()
		}
	}
	_, err := o.run(ctx, "x", removal)
	require.Equal(t, exit.Unknown, exit.Code(err))
	require.Greater(t, c.counted(), 1)
}

// Only the leader itself is believed to lead.
func TestOnlyANodeThatLeadsEndsATransfer(t *testing.T) {
	c := newFakeCluster(t, 3)
	c.nodes[3].status = func() *kvpb.NodeStatus {
		return &kvpb.NodeStatus{Node: 3, Groups: []*kvpb.GroupStatus{{Role: "follower", Term: 2, LeaderNode: 2}}}
	}
	a, err := quick(c.nodes[3].address).run(testContext(t), "x", transferCall(2, 0))
	require.NoError(t, err)
	require.Equal(t, 1, c.counted(), "the leader was asked")
	require.Equal(t, uint64(2), a.leads)
	a, err = quick(c.nodes[2].address).run(testContext(t), "x", transferCall(2, 0))
	require.NoError(t, err)
	require.Equal(t, uint64(2), a.leads)
	require.Equal(t, 1, c.counted(), "nothing was left to do")
	a, err = quick(c.nodes[2].address).run(testContext(t), "x", transferCall(0, c.term))
	require.NoError(t, err)
	require.Equal(t, uint64(3), a.leads)
	require.Equal(t, 2, c.counted())
}
