package replica

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
)

const (
	// A digest rests for digestPause after each digestStep bytes, so it reads at most 64 MiB per
	// second, and leaves its lane to flushes and Raft snapshots in between.
	digestStep  = 1 << 20
	digestPause = time.Second / 64
)

// Digest is a checksum of all records of a replica at one log index.
type Digest struct {
	// Index is 0 if there is no digest.
	Index uint64
	// Done is set once Records and Sum cover all records.
	Done         bool
	Records, Sum uint64
}

// Digester computes a Digest on request (REP-25). The state hash only covers what was written, so
// it cannot show that the stored records of two replicas have come to differ. A digest is the
// checksum of a Raft snapshot, and so covers every kind of record without knowing it.
//
// A comparison needs no log entry and no pause. The leader sends the index of its last entry on the
// channel of the entries, so no follower can have passed that index.
type Digester struct {
	*core
	state  *machineState
	host   jobHost
	digest Digest
	// waiting is set until the state at the digest's index has been passed to a scan.
	waiting bool
	// scan is the scan in progress, or nil.
	scan *digestScan
}

// Digest returns the last digest that was requested, as far as it has been computed.
func (d *Digester) Digest() Digest { return d.digest }

// Start requests the digest at an index, unless the replica is still computing an earlier one.
// There will be none if the replica has passed the index, or skips it with a Raft snapshot.
func (d *Digester) Start(index uint64) {
	if d.scan == nil && index != 0 {
		d.digest = Digest{Index: index}
		d.waiting = true
	}
}

// bound lowers hi, the last entry of the next apply job, to the index of the digest.
func (d *Digester) bound(hi uint64) uint64 {
	if d.waiting && d.digest.Index >= d.state.applied {
		return min(hi, d.digest.Index)
	}
	return hi
}

// takeReader returns the reader that captures the state, if the next apply job ends at the index of
// the digest. Otherwise it returns nil.
func (d *Digester) takeReader(index uint64) Reader {
	if !d.waiting || index < d.digest.Index {
		return nil
	}
	d.waiting = false
	if index > d.digest.Index {
		d.digest = Digest{}
		return nil
	}
	d.scan = &digestScan{digester: d, running: true}
	return d.scan
}

// due reports whether takeReader has work to do without further entries.
func (d *Digester) due() bool { return d.waiting && d.state.applied >= d.digest.Index }

// idle reports whether no job works on a digest.
func (d *Digester) idle() bool { return d.scan == nil || !d.scan.running }

// deadline returns when turn next has work to do.
func (d *Digester) deadline() env.Instant {
	if d.scan == nil || d.scan.running {
		return env.Never
	}
	return d.scan.nextAt
}

// turn starts the next step of the scan when it is due.
func (d *Digester) turn(now env.Instant) {
	if now >= d.deadline() {
		d.scan.running = true
		d.host.Submit(env.LaneSnapshot, d.scan)
	}
}

// stop abandons the scan. A running step closes it when it is done.
func (d *Digester) stop() {
	if s := d.scan; s != nil && !s.running {
		s.close()
	}
}

// digestScan reads the state at one index. It is the Reader that captures the state, and then the
// job for each step.
type digestScan struct {
	digester *Digester
	// running is set while the apply job or a step has the scan.
	running bool
	nextAt  env.Instant

	// These fields belong to the job while it runs. after is the last key that was read.
	export *machine.Export
	after  []byte
	result Digest
	err    error
}

// Read implements Reader.
func (s *digestScan) Read(m *machine.Machine) int {
	s.export, s.err = m.Export()
	return 0
}

// ReadDone implements Reader.
func (s *digestScan) ReadDone(index uint64) {
	s.result.Index = index
	s.Done()
}

// ReadDropped implements Reader.
func (s *digestScan) ReadDropped(Drop) { s.close() }

// Run implements env.Job.
func (s *digestScan) Run() {
	_, s.after, s.result.Done, s.err = s.export.Read(s.after, digestStep)
	if s.err == nil {
		s.result.Records, s.result.Sum, s.err = s.export.Total(s.after)
	}
}

// Done implements env.Job.
func (s *digestScan) Done() {
	d := s.digester
	s.running = false
	s.nextAt = d.now.Add(digestPause)
	if s.err == nil {
		d.digest = s.result
	}
	if d.stopped || s.err != nil || s.result.Done {
		s.close()
	}
	if s.err != nil && !d.stopped {
		d.digest = Digest{}
		d.host.ReadFailed(fmt.Errorf("partition %d: reading the state for a digest: %w", d.group, s.err))
	}
}

func (s *digestScan) close() {
	if s.export != nil {
		_ = s.export.Close() // It was only read.
	}
	s.digester.scan = nil
}
