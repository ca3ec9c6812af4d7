package usage

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Totals are the key counts of a cluster, with each partition counted once (USAGE-4).
type Totals struct {
	// Expiring is the number of Keys that have a TTL or a lease. Bytes is the total length of the
	// keys and their values.
	Keys, Expiring, Bytes uint64
	// Missing is the number of partitions for which no node has a count. Unless it is 0, the totals
	// are too low.
	Missing int
	// Age is the age of the oldest count whose replica has applied entries since.
	Age time.Duration
}

// Err returns an error if the totals are too low, because partitions are missing.
func (t Totals) Err() error {
	if t.Missing > 0 {
		return fmt.Errorf("%d partitions have not reported their keys", t.Missing)
	}
	return nil
}

// Newest returns the newest count of each partition among the statuses, some of which may be nil.
// It ignores replicas that were removed or are still being copied, whose data may be far behind.
func Newest(statuses []*kvpb.NodeStatus) map[uint64]*kvpb.KeyCount {
	return newestOf(statuses, (*kvpb.GroupStatus).GetKeyCount)
}

// NewestKeyspaces is like Newest, for the keyspaces of each partition.
func NewestKeyspaces(statuses []*kvpb.NodeStatus) map[uint64]*kvpb.KeyspaceList {
	return newestOf(statuses, (*kvpb.GroupStatus).GetKeyspaces)
}

// measurement describes a replica as of an applied index.
type measurement interface {
	*kvpb.KeyCount | *kvpb.KeyspaceList
	GetIndex() uint64
}

func newestOf[M measurement](statuses []*kvpb.NodeStatus, of func(*kvpb.GroupStatus) M) map[uint64]M {
	newest := map[uint64]M{}
	for _, status := range statuses {
		for _, g := range status.GetGroups() {
			m := of(g)
			if m == nil || g.Removed || !isVoter(g) {
				continue
			}
			if other := newest[g.Group]; other == nil || m.GetIndex() > other.GetIndex() {
				newest[g.Group] = m
			}
		}
	}
	return newest
}

func isVoter(g *kvpb.GroupStatus) bool {
	for _, m := range g.Configuration {
		if m.Replica == g.Replica {
			return m.Role != kvpb.MemberRole_LEARNER
		}
	}
	return false
}

// Sum adds up the newest counts of the partitions from 1 to partitions. An unsharded cluster has
// one partition.
func Sum(statuses []*kvpb.NodeStatus, partitions int) (t Totals) {
	newest := Newest(statuses)
	for p := range uint64(partitions) {
		c := newest[p+1]
		if c == nil {
			t.Missing++
			continue
		}
		t.Keys, t.Expiring, t.Bytes = t.Keys+c.Keys, t.Expiring+c.Expiring, t.Bytes+c.Bytes
		t.Age = max(t.Age, time.Duration(c.AgeMs)*time.Millisecond)
	}
	return t
}

// CountedByLeaders returns the number of partitions for which a status has the leader's count.
func CountedByLeaders(statuses []*kvpb.NodeStatus) int {
	counted := map[uint64]bool{}
	for _, status := range statuses {
		for _, g := range status.GetGroups() {
			if g.KeyCount != nil && g.LeaderNode == status.Node {
				counted[g.Group] = true
			}
		}
	}
	return len(counted)
}
