package etcdmodel

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// Audit compares everything that can be read from a real keyspace with the model: the keys at each
// revision, the changes, and the leases. The keys and the changes must each fit into one page.
func (m *Model) Audit(query func(*etcdpb.Query) *etcdpb.Reply) error {
	// This rule of etcd holds whatever the model thinks of drops and restores.
	if now := query(&etcdpb.Query{}); now.Compacted > now.Revision && !m.old {
		return fmt.Errorf("no watch can start at the current revision %d (ETCD-11)", now.Revision)
	}
	queries := []*etcdpb.Query{{Leases: true}}
	for _, id := range m.Leases() {
		queries = append(queries, &etcdpb.Query{Lease: &etcdpb.LeaseRequest{ID: id, Keys: true}})
	}
	all := []byte{0}
	for r := max(m.compacted-1, 1); r <= m.Revision(); r++ {
		queries = append(queries, &etcdpb.Query{Page: &etcdpb.RangeRequest{Key: all, RangeEnd: all, Revision: r}})
	}
	for _, q := range queries {
		want := m.Query(q)
		if page := want.Op.GetResponseRange(); page != nil {
			page.Header = nil
		}
		if got := query(q); !proto.Equal(got, want) {
			return fmt.Errorf("the response to {%v} is {%v}, but the model has {%v}", q, got, want)
		}
	}
	watches := []*etcdpb.WatchCreateRequest{{Key: all, RangeEnd: all, PrevKv: true}}
	for _, key := range keys {
		watches = append(watches, &etcdpb.WatchCreateRequest{Key: []byte(key)})
	}
	from := &etcdpb.Position{Revision: max(m.FirstWatchable(), 1)}
	for _, w := range watches {
		got := query(&etcdpb.Query{Changes: &etcdpb.ChangesRequest{From: from, Key: w.Key, RangeEnd: w.RangeEnd, PrevKv: w.PrevKv}})
		if want := m.Events(w, from.Revision, m.Revision()); got.Failure != etcdpb.Failure_SUCCESS || !m.SameEvents(got.Events, want) {
			return fmt.Errorf("the changes for {%v} from revision %d on are {%v}, but the model has %v", w, from.Revision, got, want)
		}
	}
	return nil
}

// SameEvents reports whether a watch has received the events that it should. As in etcd, an event
// may lack its previous value once a compaction keeps reads from returning that.
func (m *Model) SameEvents(got, want []*etcdpb.Event) bool {
	if len(got) != len(want) {
		return false
	}
	for i, e := range want {
		if got[i].PrevKv == nil && e.Kv.ModRevision <= m.compacted && !m.old {
			e = &etcdpb.Event{Type: e.Type, Kv: e.Kv}
		}
		if !proto.Equal(got[i], e) {
			return false
		}
	}
	return true
}
