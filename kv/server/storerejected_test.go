package server

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

func TestRejectedStoreCallsRenewNoLease(t *testing.T) {
	inVirtualTime(t, testRejectedStoreCallsRenewNoLease)
}

func testRejectedStoreCallsRenewNoLease(t *testing.T) {
	_, via := storeCluster(t, 1, nil)
	s := via[1]
	const keys = 20
	lease := s.grant(hourMs)
	require.NoError(t, s.fill(lease, "l/", keys))
	require.NoError(t, s.put("text", "abc", ""))
	must(s.lock(t.Context(), "job", s.grant(hourMs), 0))
	time.Sleep(2 * time.Second)

	var puts []*storepb.Operation
	for i := range keys {
		puts = append(puts, putOp(fmt.Sprint("l/", i), "", lease))
	}
	requireRejected(t, errOf(s.txn(nil, append(puts, incrementOp("text"))...)), codes.FailedPrecondition, "text")
	require.False(t, must(s.txn(versionIs("text", 1<<40), puts...)).Succeeded)
	require.False(t, must(s.lock(t.Context(), "job", lease, 0)).Acquired)
	for i := range keys {
		ttl := s.ttl(fmt.Sprint("l/", i))
		require.Positive(t, ttl)
		require.Less(t, ttl, uint64(hourMs-1000))
	}
}
