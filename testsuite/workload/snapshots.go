package workload

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/cluster"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// SnapshotWatcher sees the snapshots that clients take.
type SnapshotWatcher interface {
	// SnapshotTaken is called when an attempt that began at this time has succeeded, SnapshotFailed
	// when one has failed.
	SnapshotTaken(began env.Instant, parts []core.SnapshotPart)
	SnapshotFailed()
	// SnapshotRead is called with all pairs of a partition, in the order of their keys. since is that
	// of the requests.
	SnapshotRead(part *core.SnapshotPart, since uint64, pairs []*kvpb.Pair)
	// BackupWritten is called for each backup that was reported as complete.
	BackupWritten(full bool)
	// BackupRead is called with what a restore of a backup writes, and the parts of its snapshot.
	BackupRead(parts []core.SnapshotPart, entries []backup.Entry)
	// BackupWrong is called if backups do not keep their promises.
	BackupWrong(message string)
}

const (
	// snapshotCall bounds one call, and snapshotPause is the mean pause before another attempt, both
	// like in kv/client.
	snapshotCall  = time.Second
	snapshotPause = 200 * time.Millisecond
)

// snapshotClient takes and reads the plan's snapshots. Like kv/client it is a shell of core.Taker
// that sends each request as a call of its own.
type snapshotClient struct {
	*caller
	random *rand.Rand
	// newest has Newest of each partition in the last snapshot.
	newest map[uint64]uint64
	// final must succeed after healing; nil before.
	final *snapshot
	// backups is nil if the plan has none.
	backups *backups
}

// snapshot is one that is being taken or read.
type snapshot struct {
	*plan.ClientSnapshot
	client *snapshotClient
	began  env.Instant
	id     uint64
	table  *kvpb.RoutingTable
	taker  *core.Taker
	parts  []core.SnapshotPart
	since  map[uint64]uint64
	// backup is nil if the snapshot is only read.
	backup *pendingBackup
	ok     bool
	// failure is that of the last attempt.
	failure string
	// reads is a transaction that reads all keys of transactions, nil if there are none.
	reads *snapshotReads
}

func (c *Clients) addSnapshotClient() {
	if len(c.plan.ClientSnapshots) == 0 {
		return
	}
	s := &snapshotClient{caller: c.newCaller(1, snapshotCall), random: netsim.NewStream(c.plan.Seed, "client-snapshots"), newest: map[uint64]uint64{}}
	if slices.ContainsFunc(c.plan.ClientSnapshots, func(s plan.ClientSnapshot) bool { return s.Backup }) {
		s.backups = newBackups(c)
	}
	c.snapshots = s
}

// begin schedules the plan's snapshots.
func (c *snapshotClient) begin() {
	c.start()
	for i := range c.all.plan.ClientSnapshots {
		s := &snapshot{ClientSnapshot: &c.all.plan.ClientSnapshots[i], client: c}
		c.after(s.At, s.take)
	}
}

// finish takes one more snapshot, which must succeed.
func (c *snapshotClient) finish() {
	c.all.open++
	c.final = &snapshot{ClientSnapshot: &plan.ClientSnapshot{Page: 10, Backup: c.backups != nil}, client: c, failure: "has not ended"}
	c.after(0, c.final.take)
}

// after calls fn as an input of the client.
func (c *snapshotClient) after(d time.Duration, fn func()) {
	c.all.world.After(d, func() { c.proc.Inject(func(env.Program) { fn() }) })
}

// take makes one attempt: it gets the routing table first.
func (s *snapshot) take() {
	s.began = s.client.all.world.Now()
	s.reads = s.client.all.readsOfSnapshot()
	s.askTable(1)
}

func (s *snapshot) askTable(node int) {
	if node > s.client.all.plan.Machines() {
		s.failed("no node has a routing table")
		return
	}
	s.client.call(cluster.Address(node), &kvpb.Request{Kind: kvpb.RequestKind_TABLE}, func(resp *kvpb.Response) {
		if resp.GetCode() != kvpb.Code_OK || resp.GetTable() == nil {
			s.askTable(node + 1)
			return
		}
		var addresses []string
		for n := 1; n <= s.client.all.plan.Machines(); n++ {
			addresses = append(addresses, cluster.Address(n))
		}
		s.id, s.table = s.client.random.Uint64()|1, resp.Table
		s.taker = core.NewTaker(s.id, resp.Table, addresses)
		s.advance()
	})
}

// advance sends the taker's calls, and ends the attempt when it is done.
func (s *snapshot) advance() {
	for _, call := range s.taker.Calls() {
		s.client.call(call.Address, call.Request, func(resp *kvpb.Response) {
			s.taker.Answered(&call, resp)
			s.advance()
		})
	}
	parts, failure, done := s.taker.Done()
	switch {
	case !done:
	case failure != "":
		s.failed(failure)
	default:
		s.taken(parts)
	}
}

func (s *snapshot) failed(why string) {
	s.failure = why
	s.reads.end(false)
	s.client.all.Snapshots.SnapshotFailed()
	if s == s.client.final {
		s.client.after(time.Duration(s.client.random.Int64N(int64(2*snapshotPause))), s.take)
	}
}

// taken reads the snapshot.
func (s *snapshot) taken(parts []core.SnapshotPart) {
	c := s.client
	c.all.Snapshots.SnapshotTaken(s.began, parts)
	s.parts, s.since = parts, map[uint64]uint64{}
	for i := range parts {
		p := &parts[i]
		if s.Changes {
			s.since[p.Partition] = c.newest[p.Partition]
		}
		c.newest[p.Partition] = p.Newest
	}
	if s.Backup {
		s.backup = c.backups.begin(s)
		s.since = s.backup.since()
	}
	if s.Page == 0 || s.Changes || s.Backup { // not all values are read
		s.reads.end(false)
	}
	if s.Page == 0 {
		s.close(true)
		return
	}
	s.read(0, nil)
}

// read reads the next page of a part, then the other parts. read are the pairs of earlier pages.
func (s *snapshot) read(part int, read []*kvpb.Pair) {
	if part == len(s.parts) {
		s.reads.end(true)
		s.close(s.backup.write())
		return
	}
	s.client.after(s.Pause, func() {
		p := &s.parts[part]
		req := &kvpb.Request{
			Kind: kvpb.RequestKind_SNAPSHOT_SCAN, Partition: p.Partition, Snapshot: s.id,
			ScanLimit: uint32(s.Page), ScanBackward: s.Backward, ScanSince: s.since[p.Partition], ScanTtl: true,
		}
		if len(read) > 0 {
			req.ScanAfter = read[len(read)-1].Key
		}
		s.client.call(p.Address, req, func(resp *kvpb.Response) {
			if resp.GetCode() != kvpb.Code_OK {
				s.failure = "cannot be read: " + resp.GetMessage()
				s.reads.end(false)
				s.close(false)
				return
			}
			read = append(read, resp.Pairs...)
			if resp.More {
				s.read(part, read)
				return
			}
			if s.Backward {
				slices.Reverse(read)
			}
			s.client.all.Snapshots.SnapshotRead(p, req.ScanSince, read)
			s.backup.add(p, read)
			s.reads.add(read)
			s.read(part+1, nil)
		})
	})
}

// close lets the nodes forget the snapshot.
func (s *snapshot) close(ok bool) {
	for i := range s.parts {
		p := &s.parts[i]
		s.client.call(p.Address, &kvpb.Request{
			Kind: kvpb.RequestKind_SNAPSHOT_SCAN, Partition: p.Partition, Snapshot: s.id, SnapshotEnd: true,
		}, func(*kvpb.Response) {})
	}
	switch {
	case s != s.client.final:
	case ok:
		s.ok = true
		s.client.all.open--
	default:
		s.take()
	}
}
