package keyspace

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// MaxRetention bounds the retention time, so that no time overflows.
const MaxRetention = 10 * 365 * 24 * time.Hour

const errQuota = failure(etcdpb.Failure_QUOTA_EXCEEDED)

// settings are what an operator has set. They outlive drops and loads.
type settings struct {
	// quota is in bytes, and retention in milliseconds. Both are 0 if they are off.
	quota, retention int64
	// configured is 1 once anything was set. Only then does a backup carry the settings, which
	// replace those of the keyspace that it is restored into.
	configured int64
}

// ChangesSettings reports whether an encoded command sets the quota or the retention time.
func ChangesSettings(command []byte) bool {
	const quotaTag, retentionTag = 9 << 3, 10 << 3
	return len(command) > 0 && (command[0] == quotaTag || command[0] == retentionTag)
}

// Administers reports whether an encoded command may be a drop, a change of the settings, or a step
// of a load without records.
func Administers(command []byte) bool {
	const loadTag, dropTag = 7<<3 | 2, 8 << 3
	const maxBytes = 32
	if len(command) == 0 || len(command) > maxBytes {
		return false
	}
	return command[0] == loadTag || command[0] == dropTag || ChangesSettings(command)
}

// configure changes the settings that are not nil.
func (k *space) configure(quota, retention *int64) error {
	if quota != nil {
		k.quota = *quota
		k.configured = 1
	}
	if retention != nil {
		k.retention = *retention
		k.configured = 1
	}
	if k.quota < 0 || k.retention < 0 || k.retention > MaxRetention.Milliseconds() {
		return failure(etcdpb.Failure_MALFORMED)
	}
	return nil
}

// full reports whether puts and new leases are rejected (ETCD-9). That does not depend on their
// size, so an operator sees the alarm whenever a client sees the error.
func (s *state) full() bool { return s.quota != 0 && s.bytes+s.historyBytes >= s.quota }

// enforceSettings follows each command, and each step of background work.
func (k *space) enforceSettings(now Now) {
	if k.load == 0 {
		k.markRevision(now)
		k.compactForQuota(now)
	}
}

// compactForQuota compacts the history if it takes most of the room that the keys leave. A
// compaction takes seconds to free anything, so it begins before clients are rejected.
func (k *space) compactForQuota(now Now) {
	switch room := k.quota - k.bytes; {
	case room <= 0, k.compacting():
	case k.full():
		k.compactTo(k.revision, now)
	case k.historyBytes > room-room/4:
		k.compactOlderHalf(now)
	}
}

// mark says that all revisions up to one were written by a certain time of the keyspace.
type mark struct{ revision, by int64 }

func (m *mark) fields() []*int64 { return []*int64{&m.revision, &m.by} }

const (
	// marksPerRetention is the number of compactions in one retention time of a busy keyspace.
	marksPerRetention = 8
	// maxMarks is only reached after the retention time was raised, or if Advance is late.
	maxMarks = marksPerRetention + 4
)

// markRevision makes sure that a mark covers the current revision. It copies the marks before it
// changes them, because copies of the state share them.
func (k *space) markRevision(now Now) {
	if k.retention == 0 || k.revision <= max(k.compacted, 1) {
		k.marks = nil
		return
	}
	clock := k.timeOfRenewal(now)
	next := mark{revision: k.revision, by: clock + k.retention/marksPerRetention}
	marks := k.marks
	if n := len(marks); n > 0 && (marks[n-1].by >= clock || marks[n-1].revision == k.revision) {
		// The last mark may be far in the future if the retention time was lowered.
		next.by = min(next.by, marks[n-1].by)
		marks = marks[:n-1]
	}
	if len(marks) == maxMarks {
		marks = marks[1:] // The next mark covers these revisions too.
	}
	k.marks = append(slices.Clip(marks), next)
}

// retainedUntil returns when the oldest mark is due to be compacted.
func (s *state) retainedUntil() int64 {
	if len(s.marks) == 0 {
		return never
	}
	return s.marks[0].by + s.retention
}

// compactExpired compacts the history that is older than the retention time (ETCD-10).
func (k *space) compactExpired(now Now) {
	for k.retainedUntil() <= k.time(now.Lease) {
		k.compactTo(k.marks[0].revision, now)
		k.marks = k.marks[1:]
	}
}
