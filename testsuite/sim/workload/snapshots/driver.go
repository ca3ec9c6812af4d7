package snapshots

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/transactions"
)

const (
	// callTimeout limits one call, and retryPause is the mean pause before another attempt. Both
	// are the same as in kv/client.
	callTimeout = time.Second
	retryPause  = 200 * time.Millisecond
	// processSlot is reserved by package workload.
	processSlot = 1
)

// Sink receives the contents of a snapshot that is marked as a backup.
type Sink interface {
	// Since returns, by partition, the version up to which values need not be read.
	Since() map[uint64]uint64
	// Add receives all pairs of a partition.
	Add(part *core.SnapshotPart, pairs []*kvpb.Pair)
	// Finish is called after the last partition, and reports whether the backup is complete.
	Finish() bool
}

// Driver takes and reads the plan's snapshots. Like kv/client, it is a shell around core.Taker that
// sends each request as a separate call.
type Driver struct {
	// NewSink is called for each snapshot that is marked as a backup, once it has been taken.
	// Package backups sets it if the plan has such snapshots.
	NewSink func(table *kvpb.RoutingTable, parts []core.SnapshotPart) Sink
	// OnRead, if set, is called for each snapshot whose keys and values have all been read.
	OnRead func(*Contents)

	run *workload.Run
	// planned are the snapshots of the plan, and those that other workloads have added.
	planned []Snapshot
	// caller is nil if the plan has no snapshots.
	caller       *workload.Caller
	transactions *transactions.Driver
	random       *rand.Rand
	// newest holds SnapshotPart.Newest of the last snapshot, by partition.
	newest map[uint64]uint64
	// final is the snapshot that must succeed after healing. It is nil until then.
	final *attempt
}

// Contents are the contents of a snapshot.
type Contents struct {
	// The snapshot's point in time lies between Began and Taken.
	Began, Taken env.Instant
	Parts        []core.SnapshotPart
	// Pairs has the pairs of each part, in key order.
	Pairs [][]*kvpb.Pair
}

// attempt is a snapshot that is being taken or read.
type attempt struct {
	Snapshot
	driver *Driver
	began  env.Instant
	id     uint64
	table  *kvpb.RoutingTable
	taker  *core.Taker
	parts  []core.SnapshotPart
	since  map[uint64]uint64
	// sink is nil unless the snapshot is a backup.
	sink Sink
	ok   bool
	// failure describes why the last attempt failed, and failures counts those that did.
	failure  string
	failures int
	reads    *transactions.SnapshotRead
	contents Contents
}

func (w definition) NewDriver(r *workload.Run) workload.Driver {
	d := &Driver{run: r}
	for _, s := range w.Of(r.Plan) {
		d.Add(s)
	}
	return d
}

// Add adds a snapshot before the run starts.
func (d *Driver) Add(s Snapshot) {
	if r := d.run; d.caller == nil {
		r.Oracle.KeepHistory()
		d.caller, d.transactions = r.NewCaller(processSlot, callTimeout), workload.DriverOf[*transactions.Driver](r)
		d.random, d.newest = netsim.NewStream(r.Plan.Seed, "client-snapshots"), map[uint64]uint64{}
	}
	d.planned = append(d.planned, s)
}

// Start implements workload.Driver.
func (d *Driver) Start() {
	if d.caller == nil {
		return
	}
	d.caller.Start()
	for _, s := range d.planned {
		d.caller.After(s.At, (&attempt{Snapshot: s, driver: d}).take)
	}
}

// Healed implements workload.Healer. It takes one more snapshot, which must succeed.
func (d *Driver) Healed() {
	if d.caller == nil {
		return
	}
	d.run.AddWork()
	d.final = &attempt{Snapshot: Snapshot{Page: 10, Backup: d.NewSink != nil}, driver: d, failure: "has not ended"}
	d.caller.After(0, d.final.take)
}

// Unfinished implements workload.LivenessChecker.
func (d *Driver) Unfinished() string {
	if d.final == nil || d.final.ok {
		return ""
	}
	return "no cluster snapshot was taken and read; the last attempt: " + d.final.failure
}

// take starts an attempt by fetching the routing table.
func (s *attempt) take() {
	s.began = s.driver.run.World.Now()
	s.reads = s.driver.transactions.BeginSnapshotRead(uint64(s.driver.run.Plan.Clients + processSlot))
	s.askTable(0)
}

// askTable asks the next node. As in kv/client, each attempt begins with another one.
func (s *attempt) askTable(asked int) {
	machines := s.driver.run.Plan.Machines()
	node := 1 + (s.failures+asked)%machines
	if asked == machines {
		s.failed("no node has a routing table")
		return
	}
	s.driver.caller.Call(cluster.Address(node), &kvpb.Request{Kind: kvpb.RequestKind_TABLE}, func(resp *kvpb.Response) {
		if resp.GetCode() != kvpb.Code_OK || resp.GetTable() == nil {
			s.askTable(asked + 1)
			return
		}
		s.id, s.table = s.driver.random.Uint64()|1, resp.Table
		s.taker = core.NewTaker(s.id, resp.Table, s.driver.run.Addresses())
		s.advance()
	})
}

// advance sends the taker's calls, and ends the attempt when it is done.
func (s *attempt) advance() {
	for _, call := range s.taker.Calls() {
		s.driver.caller.Call(call.Address, call.Request, func(resp *kvpb.Response) {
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

func (s *attempt) failed(why string) {
	s.failure = why
	s.failures++
	s.reads.End(false)
	s.driver.run.Oracle.Count("snapshots of clients failed", 1)
	if s == s.driver.final {
		s.driver.caller.After(time.Duration(s.driver.random.Int64N(int64(2*retryPause))), s.take)
	}
}

// taken checks a snapshot that was taken, and starts to read it.
func (s *attempt) taken(parts []core.SnapshotPart) {
	d := s.driver
	d.checkTaken(s.began, parts)
	s.contents = Contents{Began: s.began, Taken: d.run.World.Now(), Parts: parts}
	s.parts, s.since = parts, map[uint64]uint64{}
	for i := range parts {
		p := &parts[i]
		if s.Changes {
			s.since[p.Partition] = d.newest[p.Partition]
		}
		d.newest[p.Partition] = p.Newest
	}
	if s.Backup {
		s.sink = d.NewSink(s.table, parts)
		s.since = s.sink.Since()
	}
	if s.Page == 0 || s.Changes || s.Backup { // not all values are read
		s.reads.End(false)
	}
	if s.Page == 0 {
		s.close(true)
		return
	}
	s.read(0, nil)
}

// read reads the next page of a part, and then the remaining parts. read holds the pairs of the
// part's earlier pages.
func (s *attempt) read(part int, read []*kvpb.Pair) {
	if part == len(s.parts) {
		s.reads.End(true)
		if s.driver.OnRead != nil && !s.Changes && !s.Backup {
			s.driver.OnRead(&s.contents)
		}
		s.close(s.sink == nil || s.sink.Finish())
		return
	}
	s.driver.caller.After(s.Pause, func() {
		p := &s.parts[part]
		req := &kvpb.Request{
			Kind: kvpb.RequestKind_SNAPSHOT_SCAN, Partition: p.Partition, Snapshot: s.id,
			ScanLimit: uint32(s.Page), ScanBackward: s.Backward, ScanSince: s.since[p.Partition], ScanTtl: true,
		}
		if len(read) > 0 {
			req.ScanAfter = read[len(read)-1].Key
		}
		s.driver.caller.Call(p.Address, req, func(resp *kvpb.Response) {
			if resp.GetCode() != kvpb.Code_OK {
				s.failure = "cannot be read: " + resp.GetMessage()
				s.reads.End(false)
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
			s.driver.checkRead(p, req.ScanSince, read)
			if s.sink != nil {
				s.sink.Add(p, read)
			}
			s.reads.Add(read)
			s.contents.Pairs = append(s.contents.Pairs, read)
			s.read(part+1, nil)
		})
	})
}

// close releases the snapshot on the nodes, and retries the final snapshot if it failed.
func (s *attempt) close(ok bool) {
	for i := range s.parts {
		p := &s.parts[i]
		s.driver.caller.Call(p.Address, &kvpb.Request{
			Kind: kvpb.RequestKind_SNAPSHOT_SCAN, Partition: p.Partition, Snapshot: s.id, SnapshotEnd: true,
		}, func(*kvpb.Response) {})
	}
	switch {
	case s != s.driver.final:
	case ok:
		s.ok = true
		s.driver.run.DoneWork()
	default:
		s.take()
	}
}
