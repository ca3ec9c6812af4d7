package operations

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/etcdapi"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/backups"
)

// This file checks, through etcd's API, what a restored or recovered cluster has inherited.

// restoredKeyspace is a client of a keyspace in a new cluster. Its checks may be repeated after an
// error.
type restoredKeyspace struct {
	etcdtest.Client
	violate func(format string, args ...any)
}

// checkRestoredKeyspace compares a keyspace with the model at the revision of the backup.
func checkRestoredKeyspace(ctx context.Context, r *inprocess.Run, k inprocess.KeyspaceHistory, port etcdtest.Client) error {
	h := restoredKeyspace{port, func(format string, args ...any) {
		r.Report(verdict.Violationf(backups.Oracle, "keyspaces", "the restored keyspace %s %s", k.Name, fmt.Sprintf(format, args...)))
	}}
	saved, m := r.Backup.Revision(k.Name), k.Model
	if saved < k.SeenBefore(r.Backup.Began) {
		h.violate("was saved at revision %d, but had reached %d before the backup", saved, k.SeenBefore(r.Backup.Began))
	}
	if saved == 1 {
		return nil // The restore may have ended before the new cluster had the level for keyspaces.
	}
	got, err := h.read(ctx, m.Revision())
	if err != nil {
		return err
	}
	mayHaveExpired := func(kv *etcdpb.KeyValue) bool { return bytes.HasPrefix(kv.Key, []byte(etcdapi.ShortLivedKeys)) }
	got = slices.DeleteFunc(got, mayHaveExpired)
	if !etcdapi.EqualMessages(got, slices.DeleteFunc(etcdapi.KeysAt(m, saved), mayHaveExpired)) {
		h.violate("has %v, but at revision %d the model has %v", got, saved, etcdapi.KeysAt(m, saved))
	}
	r.Count("restored keys of keyspaces compared with the model", int64(len(got)))
	return h.checkLeases(ctx, got)
}

// read returns all keys. It requires that a client which has seen the revision old in the old
// cluster is made to discard its cache (ETCD-7).
func (h restoredKeyspace) read(ctx context.Context, old int64) ([]*etcdpb.KeyValue, error) {
	all := &etcdpb.RangeResponse{}
	if err := h.Call(ctx, etcdtest.Range, etcdapi.AllKeys(), all); err != nil {
		return nil, err
	}
	if all.Header.Revision <= old {
		h.violate("has revision %d, and the old cluster had reached %d", all.Header.Revision, old)
	}
	switch err := h.Call(ctx, etcdtest.Range, &etcdpb.RangeRequest{Key: []byte("a"), Revision: old}, &etcdpb.RangeResponse{}); {
	case err == nil:
		h.violate("serves revision %d of the old cluster", old)
	case !etcdapi.IsCompacted(err):
		return nil, err
	}
	next, err := h.Open(ctx, etcdtest.Watch, &etcdpb.WatchRequest{CreateRequest: etcdapi.AllChanges(old + 1)})
	for resp := (&etcdpb.WatchResponse{}); err == nil && resp.CompactRevision == 0; {
		err = next(resp)
	}
	if err != nil {
		return nil, fmt.Errorf("a watch that resumes after revision %d of the old cluster is not canceled: %w", old, err)
	}
	return all.Kvs, nil
}

// checkLeases requires that the leases of the keys, which were granted for at least LastingTTL,
// have exactly those keys and most of their time.
func (h restoredKeyspace) checkLeases(ctx context.Context, kvs []*etcdpb.KeyValue) error {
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
		if got.GrantedTTL < etcdapi.LastingTTL || got.TTL < got.GrantedTTL/2 || got.TTL > got.GrantedTTL || !slices.EqualFunc(got.Keys, keys, bytes.Equal) {
			h.violate("has the lease {%v} for the keys %q", got, keys)
		}
	}
	return nil
}

// checkRestoredKeyspaces checks all keyspaces on the only node of a restored cluster.
func checkRestoredKeyspaces(ctx context.Context, r *inprocess.Run, n *inprocess.Node, operator *inprocess.Client) error {
	for _, k := range r.Histories {
		port := inprocess.DialEtcd(n.KeyspaceAddress(k.Name), operator.Dial)
		defer port.Close()
		if err := checkRestoredKeyspace(ctx, r, k, port); err != nil {
			return fmt.Errorf("keyspace %s: %w", k.Name, err)
		}
	}
	return checkSchemes(ctx, n, operator)
}

// checkSchemes requires that the member list of a single node gives a client the scheme with which
// it has connected. If the node has TLS, that must be optional.
func checkSchemes(ctx context.Context, n *inprocess.Node, from *inprocess.Client) error {
	if len(n.Cluster.KeyspaceNames) == 0 {
		return nil
	}
	dialers := map[string]dial.Func{"http://": from.Net.Dial}
	if n.Cluster.PKI != nil {
		dialers["https://"] = from.Dial
	}
	for scheme, open := range dialers {
		port := inprocess.DialEtcd(n.EtcdAddress(), open)
		defer port.Close()
		list := &etcdpb.MemberListResponse{}
		if err := port.Call(ctx, etcdtest.MemberList, &etcdpb.Empty{}, list); err != nil {
			return fmt.Errorf("listing the members at %s: %w", scheme+n.EtcdAddress(), err)
		}
		if len(list.Members) != 1 || !slices.Equal(list.Members[0].ClientURLs, []string{scheme + n.EtcdAddress()}) {
			n.Violate(etcdapi.Oracle, "members", "lists %v for a client of %s", list.Members, scheme+n.EtcdAddress())
		}
	}
	return nil
}

// doomedEtcdKey is a key of a keyspace that is written, with a lease, before the majority is lost.
const doomedEtcdKey = "doomed"

// writeKeyspace writes doomedEtcdKey, and returns its revision, or 0 if the node serves no
// keyspace.
func (l *lostMajority) writeKeyspace(ctx context.Context, through *inprocess.Node) int64 {
	if len(l.run.Cluster.KeyspaceNames) == 0 {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, inprocess.EtcdPatience)
	defer cancel()
	port := inprocess.DialEtcd(through.EtcdAddress(), l.run.Operator.Dial)
	defer port.Close()
	lease, written := &etcdpb.LeaseResponse{}, &etcdpb.PutResponse{}
	if port.Call(ctx, etcdtest.Grant, &etcdpb.LeaseGrantRequest{TTL: etcdapi.LastingTTL}, lease) != nil {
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
	h := restoredKeyspace{inprocess.DialEtcd(c.survivors[0].EtcdAddress(), c.operator.Dial), func(format string, args ...any) {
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
	c.Run.Count("keyspaces checked after a recovery", 1)
	return h.checkLeases(ctx, got[at:at+1])
}
