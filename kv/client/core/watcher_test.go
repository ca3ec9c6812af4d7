package core

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// started returns a watcher in a cluster with two partitions that has begun.
func started(t testing.TB, spec WatchSpec, cluster uint64) (*Watcher, error) {
	w := NewWatcher(spec)
	ops := w.Ops()
	require.Len(t, ops, 1)
	return w, w.Done(ops[0].Tag, &Result{Watched: &Watched{Layout: Layout{&table{partitions: 2, seed: 5, cluster: cluster}}}})
}

// CORE-22: a state is returned whole, changes that it has are not repeated, and a partition waits
// until its events are taken. A token continues exactly there, or with the state in another
// cluster.
func TestWatcherGoesFromStateToChanges(t *testing.T) {
	w, err := started(t, WatchSpec{State: true}, 7)
	require.NoError(t, err)
	one := func(index uint64, r Result) { // the next step of partition 1; the other one waits
		for _, op := range w.Ops() {
			if p := op.Tag.(*watchedPart); p.number != 1 {
				p.busy = true
				continue
			}
			r.Index = index
			require.NoError(t, w.Done(op.Tag, &r))
		}
	}
	one(10, Result{Watched: &Watched{}})
	events, _ := w.Take()
	require.Empty(t, events, "the state is not complete")
	one(12, Result{Pairs: []Pair{{Key: []byte("a"), Value: []byte("1"), Version: 11}}})
	events, token := w.Take()
	require.Equal(t, []EventKind{EventReset, EventPut, EventSynced}, kindsOf(events))
	require.NotNil(t, token)
	one(13, Result{Watched: &Watched{Changes: []*kvpb.Change{
		{Key: []byte("a"), Value: []byte("1"), Version: 11, Index: 11}, {Key: []byte("a"), Version: 13, Index: 13, Erased: true},
	}}})
	require.Empty(t, w.Ops(), "one partition is busy, and events of the other one wait")
	events, token = w.Take()
	require.Equal(t, []EventKind{EventDelete}, kindsOf(events))

	for cluster, after := range map[uint64]uint64{7: 13, 8: 0} {
		again, err := started(t, WatchSpec{Token: token}, cluster)
		require.NoError(t, err)
		require.Equal(t, after, again.Ops()[0].Watch.After)
	}
	_, err = started(t, WatchSpec{Token: token, Prefix: []byte("a")}, 7)
	require.ErrorIs(t, err, errToken)
}

// Goal: a watch that is behind the state that it read asks without waiting only as long as that
// advances it (mutant HF-18). Method: the leader responds with the same position.
func TestWatchThatCannotCatchUpWaits(t *testing.T) {
	w, err := started(t, WatchSpec{State: true, Keys: [][]byte{[]byte("a")}}, 7)
	require.NoError(t, err)
	respond := func(r Result) *WatchOp {
		w.Take()
		ops := w.Ops()
		require.Len(t, ops, 1)
		require.NoError(t, w.Done(ops[0].Tag, &r))
		return ops[0].Watch
	}
	respond(Result{Index: 10, Watched: &Watched{}})
	respond(Result{Index: 13, Items: make([]ItemResult, 1)})
	require.Zero(t, respond(Result{Index: 10, Watched: &Watched{}}).Wait)
	require.Equal(t, stalledWait, respond(Result{Index: 11, Watched: &Watched{}}).Wait)
	require.Zero(t, respond(Result{Index: 13, Watched: &Watched{}}).Wait)
	require.GreaterOrEqual(t, respond(Result{Index: 13, Watched: &Watched{}}).Wait, firstWait, "it has caught up")
}

func kindsOf(events []Event) (kinds []EventKind) {
	for i := range events {
		kinds = append(kinds, events[i].Kind)
	}
	return kinds
}

// No token makes a watcher panic. Method: any bytes with the right checksum.
func FuzzToken(f *testing.F) {
	f.Add([]byte{1, 2, 7, 2, 13, 0})
	f.Add([]byte{1, 2, 7, 2})
	f.Add([]byte{2})
	f.Fuzz(func(t *testing.T, b []byte) {
		token := binary.BigEndian.AppendUint32(b, NewWatcher(WatchSpec{}).checksum(b))
		if w, err := started(t, WatchSpec{Token: token}, 7); err == nil {
			require.Len(t, w.Ops(), 2)
		}
	})
}

// answer gives the pending operation of each listed partition a result at a log index.
func answer(t *testing.T, w *Watcher, index uint64, changes []*kvpb.Change, partitions ...int) {
	w.Ops()
	for _, number := range partitions {
		require.NoError(t, w.Done(w.parts[number-1], &Result{Index: index, Watched: &Watched{Changes: changes}}))
	}
}

// positionsOf returns the log indexes from which a watch with the token continues; 0 means a reset.
func positionsOf(t *testing.T, token []byte) (after []uint64) {
	require.NotNil(t, token)
	w, err := started(t, WatchSpec{Token: token}, 7)
	require.NoError(t, err)
	for _, p := range w.parts {
		require.False(t, p.fromNow)
		after = append(after, p.after)
	}
	return after
}

// CORE-22: a watch reports its position once even if it sees no change, and with Progress whenever
// the position has advanced.
func TestWatcherReportsItsPositionWithoutEvents(t *testing.T) {
	for _, progress := range []bool{false, true} {
		w, err := started(t, WatchSpec{Progress: progress}, 7)
		require.NoError(t, err)
		take := func() []byte {
			events, token := w.Take()
			require.Empty(t, events)
			return token
		}
		answer(t, w, 10, nil, 1)
		require.Nil(t, take(), "partition 2 has not answered")
		answer(t, w, 20, nil, 2)
		first := take()
		require.Equal(t, []uint64{10, 20}, positionsOf(t, first))
		answer(t, w, 10, nil, 1, 2)
		require.Nil(t, take(), "nothing has moved")
		answer(t, w, 30, nil, 1, 2)
		if token := take(); progress {
			require.Equal(t, []uint64{30, 30}, positionsOf(t, token))
		} else {
			require.Nil(t, token)
		}

		w, err = started(t, WatchSpec{Progress: progress, Token: first}, 7)
		require.NoError(t, err)
		require.Equal(t, progress, take() != nil)
	}
}

// CORE-22: where a watch has no position yet, its token asks for a reset, so that no change is
// skipped silently. A better token follows when the position is known.
func TestTokenResetsPartitionsWithoutAPosition(t *testing.T) {
	require.Equal(t, []uint64{0, 0}, positionsOf(t, ResetToken(WatchSpec{})))
	w, err := started(t, WatchSpec{}, 7)
	require.NoError(t, err)
	answer(t, w, 10, nil, 1)
	answer(t, w, 11, []*kvpb.Change{{Key: []byte("a"), Version: 11, Index: 11}}, 1)
	events, token := w.Take()
	require.Len(t, events, 1)
	require.Equal(t, []uint64{11, 0}, positionsOf(t, token))
	answer(t, w, 20, nil, 2)
	_, token = w.Take()
	require.Equal(t, []uint64{11, 20}, positionsOf(t, token))
}
