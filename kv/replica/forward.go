package replica

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/kv/watch"
	"github.com/holdfastdb/holdfast/raft"
)

// This file keeps earlier names for callers that have not switched to the parts yet.

// ErrRefused is ErrRejected.
var ErrRefused = ErrRejected

// WatchPace is watch.Pacer.
type WatchPace = watch.Pacer

// Watch is watch.Watch, with a Watcher of this package.
type Watch struct {
	Keys    [][]byte
	Prefix  []byte
	After   uint64
	Until   env.Instant
	Credit  int
	Watcher Watcher
}

// Watcher is watch.Watcher, with a Drop as the reason.
type Watcher interface {
	Changed(index uint64, changes []machine.Change, more bool)
	HistoryGone()
	WatchDropped(why Drop)
}

type forwardedWatcher struct{ Watcher }

func (w forwardedWatcher) WatchDropped(why watch.Reason) { w.Watcher.WatchDropped(DropOf(why)) }

// Watch forwards to watch.Hub.Add.
func (r *Replica) Watch(w *Watch) {
	r.watches.Add(&watch.Watch{
		Keys: w.Keys, Prefix: w.Prefix, After: w.After, Until: w.Until, Credit: w.Credit, Watcher: forwardedWatcher{w.Watcher},
	})
	w.Keys, w.Prefix = nil, nil
}

// View forwards to Barrier.View.
func (r *Replica) View(now env.Instant, snapshot uint64, v Reader) {
	r.barrier.View(now, snapshot, v)
}

// Confirm forwards to Barrier.Confirm.
func (r *Replica) Confirm(snapshot uint64, c Reader) {
	r.barrier.Confirm(snapshot, c)
}

// LiftBarrier forwards to Barrier.Lift.
func (r *Replica) LiftBarrier(snapshot uint64) {
	r.barrier.Lift(snapshot)
}

// RaiseLevel forwards to Levels.Raise.
func (r *Replica) RaiseLevel(level, cluster uint64) {
	r.levels.Raise(level, cluster)
}

// RaiseLevelOfMembers forwards to Levels.RaiseForMembers.
func (r *Replica) RaiseLevelOfMembers(level, cluster uint64) {
	r.levels.RaiseForMembers(level, cluster)
}

// LevelOfMembers forwards to Levels.Required.
func (r *Replica) LevelOfMembers() (level uint64, known bool) {
	return r.levels.Required()
}

// Change forwards to Membership.Change.
func (r *Replica) Change(now env.Instant, ch Change) (done bool, err error) {
	return r.membership.Change(now, ch)
}

// Reach forwards to Membership.Converge.
func (r *Replica) Reach(now env.Instant, target *Target) bool {
	return r.membership.Converge(now, target)
}

// SetAddresses forwards to Membership.SetAddresses.
func (r *Replica) SetAddresses(now env.Instant, known func(env.NodeID) string) {
	r.membership.SetAddresses(now, known)
}

// Rejoin forwards to Membership.Rejoin.
func (r *Replica) Rejoin(now env.Instant, node env.NodeID, store uint64, address string) {
	r.membership.Rejoin(now, node, store, address)
}

// Transfer forwards to Membership.TransferLeadership.
func (r *Replica) Transfer(now env.Instant, node env.NodeID) error {
	return r.membership.TransferLeadership(now, node)
}

// HandOver forwards to Membership.HandOver.
func (r *Replica) HandOver(now env.Instant) bool {
	return r.membership.HandOver(now)
}

// PeerHash forwards to HashChecker.Receive.
func (r *Replica) PeerHash(from raft.ReplicaID, index, hash uint64) {
	r.hashes.Receive(from, index, hash)
}

// AppliedBytes forwards to Compactor.AppliedBytes.
func (r *Replica) AppliedBytes() int {
	return r.compactor.AppliedBytes()
}

// LogBytes forwards to Compactor.LogBytes.
func (r *Replica) LogBytes() int {
	return r.compactor.LogBytes()
}

// BeginFlush forwards to Compactor.BeginFlush.
func (r *Replica) BeginFlush() (p FlushPoint, needed bool) {
	return r.compactor.BeginFlush()
}

// EndFlush forwards to Compactor.EndFlush.
func (r *Replica) EndFlush(p FlushPoint, err error) {
	r.compactor.EndFlush(p, err)
}

// TransferAck forwards to SnapshotSender.Ack.
func (r *Replica) TransferAck(now env.Instant, a *transfer.Ack) {
	r.sender.Ack(now, a)
}

// TransferChunk forwards to SnapshotReceiver.Chunk.
func (r *Replica) TransferChunk(now env.Instant, c *transfer.Chunk) {
	r.receiver.Chunk(now, c)
}

// Installed forwards to SnapshotReceiver.Installed.
func (r *Replica) Installed() (raft.Mark, uint64) {
	return r.receiver.Installed()
}

// Bytes forwards to SnapshotReceiver.StagedBytes.
func (r *Replica) Bytes() uint64 {
	return r.receiver.StagedBytes()
}
