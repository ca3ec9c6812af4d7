package operations

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// OracleAdministration requires that an operator's requests on leases and versions have their
// documented effects.
const OracleAdministration = "administration"

// revocation does what `holdfast lease list`, `lease revoke` and the start of an import do.
type revocation struct {
	run      *inprocess.Run
	client   *client.Client
	operator *inprocess.Operator
	key      []byte
}

// NewRevocation lets an operator raise the versions and revoke a lease of a healed cluster.
func NewRevocation(r *inprocess.Run) *inprocess.Activity {
	s := r.Stream("revocation")
	if s.IntN(3) > 0 || r.Plan.Upgrade != nil || LosesMajority(r) || r.Plan.Has(plan.HangDisk) {
		return nil
	}
	return &inprocess.Activity{Finale: func(ctx context.Context) (err error) {
		v := &revocation{run: r, operator: inprocess.NewOperator(r), key: fmt.Append(nil, "revoked/", s.IntN(1000))}
		defer v.operator.Close()
		if v.client, err = r.Operator.DialUnlimited(ctx); err != nil {
			return err
		}
		defer v.client.Close()
		return v.play(ctx, s.Uint64N(1<<55))
	}}
}

func (v *revocation) violate(aspect, format string, args ...any) {
	v.run.Report(verdict.Violationf(OracleAdministration, aspect, format, args...))
}

func (v *revocation) play(ctx context.Context, newest uint64) error {
	const ttl = time.Hour
	if v.client.RaiseVersions(ctx, newest) != nil {
		return nil // a cluster with a dead initial member stays at the first feature level
	}
	lease, err := v.client.Lease(ttl)
	if err != nil {
		return err
	}
	written, err := lease.Put(ctx, v.key, nil)
	if err != nil {
		return nil // the clients' leases may have used up a small quota
	}
	if written.Version <= newest {
		v.violate("versions", "versions were raised above %d, but a later write got version %d", newest, written.Version)
	}
	group, info, err := v.find(ctx)
	switch {
	case err != nil:
		return err
	case info.GetTtlMs() != uint64(ttl.Milliseconds()) || info.RemainingMs > info.TtlMs:
		v.violate("lease-list", "key %q has a lease of %v, but the list has %v", v.key, ttl, info)
		return nil
	}
	end := &kvpb.Op{Kind: kvpb.OpKind_END_LEASE, Key: v.key, Lease: info.Id}
	if _, err := v.do(ctx, group, &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Ops: []*kvpb.Op{end}}); err != nil {
		return err
	}
	v.run.Count("leases revoked by the operator", 1)
	err = inprocess.Persist(ctx, func(ctx context.Context) error {
		res, err := v.client.Get(ctx, v.key)
		if res.Found {
			return errors.New("the key of a revoked lease still exists")
		}
		return err
	})
	if err != nil {
		return err
	}
	if _, err := lease.Put(ctx, v.key, nil); err == nil {
		v.violate("revoked", "key %q was written with a lease that had been revoked", v.key)
	}
	return nil
}

// find pages through the leases of all partitions, and returns the lease of the key, or nil.
func (v *revocation) find(ctx context.Context) (group uint64, found *kvpb.LeaseInfo, err error) {
	groups := v.run.Cluster.Groups()
	if v.run.Plan.Sharded() {
		groups = groups[1:] // the metadata group has no keys
	}
	for _, group := range groups {
		for after, more := uint64(0), true; more; {
			resp, err := v.do(ctx, group, &kvpb.Request{Kind: kvpb.RequestKind_LIST_LEASES, LeaseAfter: after, ScanLimit: 2})
			if err != nil {
				return 0, nil, err
			}
			for _, info := range resp.Leases {
				if info.Id <= after {
					v.violate("lease-list", "the page after lease %x is %v", after, resp.Leases)
				}
				after = info.Id
				if string(info.Key) == string(v.key) {
					return group, info, nil
				}
			}
			more = resp.More
		}
	}
	return 0, nil, nil
}

// do repeats a request until the leader of a partition has executed it.
func (v *revocation) do(ctx context.Context, group uint64, req *kvpb.Request) (resp *kvpb.Response, err error) {
	req.Partition = group
	err = inprocess.Persist(ctx, func(ctx context.Context) error {
		leader := v.run.Cluster.Leader(group)
		if leader == nil {
			return fmt.Errorf("group %d has no leader", group)
		}
		conn, err := v.operator.Connect(leader)
		if err == nil {
			resp, err = kvpb.NewKVClient(conn).Do(ctx, req)
		}
		if err == nil && resp.Code != kvpb.Code_OK && resp.Code != kvpb.Code_CONDITION_FAILED {
			err = fmt.Errorf("%v responded to %v with %v", leader, req, resp)
		}
		return err
	})
	return resp, err
}
