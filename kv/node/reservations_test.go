package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

func reserving(id uint64, req *kvpb.Request) *kvpb.Request {
	req.Reservation, req.ReservationHoldMs = id, 800
	return req
}

// TPC-9: plain writes and transactions wait for a reservation, in whichever partition they meet it,
// and hold no locks meanwhile. Reads and lease renewals do not wait.
func TestWritesAndTransactionsWaitForAReservation(t *testing.T) {
	r, s, k := txnRig(t)
	lease := &kvpb.Op{Kind: kvpb.OpKind_LEASE, Key: []byte(k[1]), Lease: 1 << 63, TtlMs: 60000}
	require.Equal(t, kvpb.Code_OK, r.in(1, reserving(7, reading(k[1]))).Code)
	both := func() []*kvpb.Op { return []*kvpb.Op{op(kvpb.OpKind_PUT, k[1], "x"), op(kvpb.OpKind_PUT, k[2], "x")} }
	waiting := []*call{r.call(putting(k[1], "x")), r.call(txnOf(1, s[1], 1, both()...)), r.call(txnOf(2, s[2], 1, both()...))}
	r.pass(300 * time.Millisecond)
	for _, c := range waiting {
		require.Zero(t, c.code())
	}
	require.Equal(t, kvpb.Code_OK, r.in(1, writing(lease)).Code)
	require.True(t, r.in(1, reading(k[1])).Contended)
	require.Equal(t, kvpb.Code_OK, r.in(2, putting(k[2], "free")).Code)

	commit := putting(k[1], "mine")
	commit.Ops[0].Cond = kvpb.Condition_ABSENT
	require.Equal(t, kvpb.Code_OK, r.in(1, reserving(7, commit)).Code)
	r.settle()
	for _, c := range waiting {
		require.Equal(t, kvpb.Code_OK, c.code(), "it continues without a backoff")
	}
	r.atRest()
	require.Zero(t, r.n.front.Usage().Reservations)
}

// Goal: nothing waits for a reservation that is over.
func TestReservationsEnd(t *testing.T) {
	release := reserving(7, reading("k"))
	release.ReservationRelease = true
	for name, c := range map[string]struct {
		end  func(*rig)
		want kvpb.Code
	}{
		"released": {func(r *rig) { r.call(release) }, kvpb.Code_OK},
		"expired":  {func(r *rig) { r.now = r.now.Add(800 * time.Millisecond) }, kvpb.Code_OK},
		"stopped":  {func(r *rig) { r.n.Stop() }, kvpb.Code_UNAVAILABLE},
		"deposed":  {(*rig).depose, kvpb.Code_NOT_LEADER},
	} {
		r := newRig(t, 1).lead()
		if name == "deposed" {
			r = newRig(t, 3).lead()
		}
		r.call(reserving(7, reading("k")))
		r.settle()
		write, read := r.call(putting("k", "v")), r.call(reserving(8, reading("k")))
		r.settle()
		require.Equal(t, [2]kvpb.Code{}, [2]kvpb.Code{write.code(), read.code()}, name)
		c.end(r)
		r.turn()
		r.settle()
		require.Equal(t, [2]kvpb.Code{c.want, c.want}, [2]kvpb.Code{write.code(), read.code()}, name)
	}
}
