package inprocess

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/backups"
)

// This file checks, through etcd's API, what a restored or recovered cluster has inherited.

// keyspaceHistory is what the clients of a keyspace know about it at their end.
type keyspaceHistory struct {
	name string
	// models explain all responses. One of them has the true history.
	models []*etcdmodel.Model
	// seenBefore returns a revision that the keyspace had reached before a time. It may be nil.
	seenBefore func(time.Time) int64
}

// keysAt returns the keys that a model had at a revision, even if that was compacted.
func keysAt(m *etcdmodel.Model, revision int64) []*etcdpb.KeyValue {
	keys := map[string]*etcdpb.KeyValue{}
	for _, e := range m.Events(allEtcdChanges(0), 2, revision) {
		keys[string(e.Kv.Key)] = e.Kv
		if e.Type == etcdpb.Event_DELETE {
			delete(keys, string(e.Kv.Key))
		}
	}
	return slices.SortedFunc(maps.Values(keys), func(a, b *etcdpb.KeyValue) int { return bytes.Compare(a.Key, b.Key) })
}

// etcdHeir is a client of a keyspace in a new cluster. Its checks may be repeated after an error.
type etcdHeir struct {
	etcdtest.Client
	violate func(format string, args ...any)
}

// checkRestored compares a restored keyspace with the model at the revision of the backup.
func (k *keyspaceHistory) checkRestored(ctx context.Context, r *Run, port etcdtest.Client) error {
	h := etcdHeir{port, func(format string, args ...any) {
		r.Report(verdict.Violationf(backups.Oracle, "keyspaces", "the restored keyspace %s %s", k.name, fmt.Sprintf(format, args...)))
	}}
	saved, m := r.backup.Revision(k.name), k.models[0]
	if k.seenBefore != nil && saved < k.seenBefore(r.backup.Began) {
		h.violate("was saved at revision %d, but had reached %d before the backup", saved, k.seenBefore(r.backup.Began))
	}
	if saved == 1 {
		return nil // The restore may have ended before the new cluster had the level for keyspaces.
	}
	got, err := h.read(ctx, m.Revision())
	if err != nil {
		return err
	}
	mayHaveExpired := func(kv *etcdpb.KeyValue) bool { return bytes.HasPrefix(kv.Key, []byte(shortLivedKeys)) }
	got = slices.DeleteFunc(got, mayHaveExpired)
	explains := func(m *etcdmodel.Model) bool {
		return equalMessages(got, slices.DeleteFunc(keysAt(m, saved), mayHaveExpired))
	}
	if !slices.ContainsFunc(k.models, explains) {
		h.violate("has %v, but at revision %d the model has %v", got, saved, keysAt(m, saved))
	}
	r.Count("restored keys of keyspaces compared with the model", int64(len(got)))
	return h.checkLeases(ctx, got)
}

// read returns all keys. It requires that a client which has seen the revision old in the old
// cluster is made to discard its cache (ETCD-7).
func (h etcdHeir) read(ctx context.Context, old int64) ([]*etcdpb.KeyValue, error) {
	all := &etcdpb.RangeResponse{}
	if err := h.Call(ctx, etcdtest.Range, allEtcdKeys(), all); err != nil {
		return nil, err
	}
	if all.Header.Revision <= old {
		h.violate("has revision %d, and the old cluster had reached %d", all.Header.Revision, old)
	}
	switch err := h.Call(ctx, etcdtest.Range, &etcdpb.RangeRequest{Key: []byte("a"), Revision: old}, &etcdpb.RangeResponse{}); {
	case err == nil:
		h.violate("serves revision %d of the old cluster", old)
	case !isCompacted(err):
		return nil, err
	}
	next, err := h.Open(ctx, etcdtest.Watch, &etcdpb.WatchRequest{CreateRequest: allEtcdChanges(old + 1)})
	for resp := (&etcdpb.WatchResponse{}); err == nil && resp.CompactRevision == 0; {
		err = next(resp)
	}
	if err != nil {
		return nil, fmt.Errorf("a watch that resumes after revision %d of the old cluster is not canceled: %w", old, err)
	}
	return all.Kvs, nil
}

// checkLeases requires that the leases of the keys, which were granted for at least lastingTTL,
// have exactly those keys and most of their time.
func (h etcdHeir) checkLeases(ctx context.Context, kvs []*etcdpb.KeyValue) error {
	attached := map[int64][][]byte{}
	for _, kv := range kvs {
		attached[kv.Lease] = append(attached[kv.Lease], kv.Key)
	}
	delete(attached, 0)
	for id, keys := range attached {
		got := &etcdpb.LeaseResponse{}
		if err := h.Call(ctx, etcdtest.TimeToLive, &etcdpb.LeaseRequest{ID: id, Keys: true}, got); err != nil {
			return err
		}
		if got.GrantedTTL < lastingTTL || got.TTL < got.GrantedTTL/2 || got.TTL > got.GrantedTTL || !slices.EqualFunc(got.Keys, keys, bytes.Equal) {
			h.violate("has the lease {%v} for the keys %q", got, keys)
		}
	}
	return nil
}

// checkRestoredKeyspaces checks all keyspaces on the only node of a restored cluster.
func checkRestoredKeyspaces(ctx context.Context, r *Run, n *Node, operator *Client) error {
	for _, k := range r.histories {
		port := dialEtcd(n.keyspaceAddress(k.name), operator.Dial)
		defer port.Close()
		if err := k.checkRestored(ctx, r, port); err != nil {
			return fmt.Errorf("keyspace %s: %w", k.name, err)
		}
	}
	return checkSchemes(ctx, n, operator)
}

// checkSchemes requires that the member list of a single node gives a client the scheme with which
// it has connected. If the node has TLS, that must be optional.
func checkSchemes(ctx context.Context, n *Node, from *Client) error {
	if len(n.cluster.keyspaces) == 0 {
		return nil
	}
	dialers := map[string]dial.Func{"http://": from.Net.Dial}
	if n.cluster.PKI != nil {
		dialers["https://"] = from.Dial
	}
	for scheme, open := range dialers {
		port := dialEtcd(n.etcdAddress(), open)
		defer port.Close()
		list := &etcdpb.MemberListResponse{}
		if err := port.Call(ctx, etcdtest.MemberList, &etcdpb.Empty{}, list); err != nil {
			return fmt.Errorf("listing the members at %s: %w", scheme+n.etcdAddress(), err)
		}
		if len(list.Members) != 1 || !slices.Equal(list.Members[0].ClientURLs, []string{scheme + n.etcdAddress()}) {
			n.violate(OracleEtcd, "members", "lists %v for a client of %s", list.Members, scheme+n.etcdAddress())
		}
	}
	return nil
}

// doomedEtcdKey is a key of a keyspace that is written, with a lease, before the majority is lost.
const doomedEtcdKey = "doomed"

// writeKeyspace writes doomedEtcdKey, and returns its revision, or 0 if the node serves no
// keyspace.
func (l *lostMajority) writeKeyspace(ctx context.Context, through *Node) int64 {
	if len(l.run.Cluster.keyspaces) == 0 {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, etcdPatience)
	defer cancel()
	port := dialEtcd(through.etcdAddress(), l.run.Operator.Dial)
	defer port.Close()
	lease, written := &etcdpb.LeaseResponse{}, &etcdpb.PutResponse{}
	if port.Call(ctx, etcdtest.Grant, &etcdpb.LeaseGrantRequest{TTL: lastingTTL}, lease) != nil {
		return 0
	}
	put := &etcdpb.PutRequest{Key: []byte(doomedEtcdKey), Value: []byte(doomedEtcdKey), Lease: lease.ID}
	if port.Call(ctx, etcdtest.Put, put, written) != nil {
		return 0
	}
	return written.Header.Revision
}

// checkKeyspace requires that a keyspace whose partition was recovered has kept doomedEtcdKey.
func (c *recovered) checkKeyspace(ctx context.Context) error {
	if c.old.revision == 0 || !c.hasDoomedEntries() {
		return nil
	}
	h := etcdHeir{dialEtcd(c.survivors[0].etcdAddress(), c.operator.Dial), func(format string, args ...any) {
		c.old.violate("keyspace", "the recovered keyspace %s", fmt.Sprintf(format, args...))
	}}
	defer h.Close()
	got, err := h.read(ctx, c.old.revision)
	if err != nil {
		return fmt.Errorf("its keyspace: %w", err)
	}
	// The recovery may apply a write that the old cluster has rejected (mayApplyEarlier), which
	// would shift the revisions.
	at := slices.IndexFunc(got, func(kv *etcdpb.KeyValue) bool { return string(kv.Key) == doomedEtcdKey })
	if at < 0 || string(got[at].Value) != doomedEtcdKey || got[at].Lease == 0 {
		h.violate("has %.1000v, without the key %q or its lease", got, doomedEtcdKey)
		return nil
	}
	c.run.Count("keyspaces checked after a recovery", 1)
	return h.checkLeases(ctx, got[at:at+1])
}
