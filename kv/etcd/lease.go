package etcd

import (
	"context"
	"io"
	"math"
	"math/rand/v2"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// leaseResponse returns the response for one of the leases in a reply.
func (c *call) leaseResponse(r reply, i int) *etcdpb.LeaseResponse {
	r.Leases[i].Header = c.header(r.Revision)
	return r.Leases[i]
}

// newLeaseID returns an ID that is hard to guess. The IDs of one node increase, because leases with
// the same deadline are listed by ID, and etcd lists them in the order of their grants.
func (s *Server) newLeaseID() int64 {
	const maxStep = 1 << 40 // The IDs wrap around after millions of grants.
	s.lastLease.CompareAndSwap(0, rand.Int64())
	return max(1, s.lastLease.Add(1+rand.Int64N(maxStep))&math.MaxInt64)
}

// grant only requires some permission. A client that observes an election may be unable to write,
// but its library opens a session all the same.
func (c *call) grant(ctx context.Context, req *etcdpb.LeaseGrantRequest) (*etcdpb.LeaseResponse, error) {
	if req.ID == 0 {
		req.ID = c.newLeaseID()
	}
	r, err := c.write(ctx, &etcdpb.Command{Grant: req}, c.anyKey(auth.Data))
	if err != nil {
		return nil, err
	}
	return c.leaseResponse(r, 0), nil
}

func (c *call) revoke(ctx context.Context, req *etcdpb.LeaseRequest) (*etcdpb.HeaderResponse, error) {
	r, err := c.writeWithLeases(ctx, &etcdpb.Command{Revoke: req}, c.anyKey(auth.Data))
	return &etcdpb.HeaderResponse{Header: c.header(r.GetRevision())}, err
}

func (c *call) timeToLive(ctx context.Context, req *etcdpb.LeaseRequest) (*etcdpb.LeaseResponse, error) {
	r, err := c.read(ctx, &etcdpb.Query{Lease: req}, c.anyKey(auth.Data))
	if err == nil {
		err = c.checkLeaseKeys(r, auth.Read)
	}
	if err != nil {
		return nil, err
	}
	return c.leaseResponse(r, 0), nil
}

func (c *call) leases(ctx context.Context, _ *etcdpb.Empty) (*etcdpb.LeaseLeasesResponse, error) {
	r, err := c.read(ctx, &etcdpb.Query{Leases: true}, c.allKeys(auth.Read))
	resp := &etcdpb.LeaseLeasesResponse{Header: c.header(r.GetRevision())}
	for _, l := range r.GetLeases() {
		resp.Leases = append(resp.Leases, &etcdpb.LeaseStatus{ID: l.ID})
	}
	return resp, err
}

// keepAlive renews leases. All requests that arrive while a renewal is in progress share the next.
func (c *call) keepAlive(ctx context.Context, s messages) error {
	ctx, life := c.openStream(ctx)
	defer life.Close()
	defer c.feed.served.remove(life)
	requests := receive(ctx, s, c.cfg.Limits.Renewals, func(req *etcdpb.LeaseRequest) (int64, int) { return req.ID, 1 })
	for {
		select {
		case <-requests.arrived:
		case <-ctx.Done():
			return streamError(ctx, ctx.Err())
		}
		ids, ended := requests.take()
		switch {
		case ended == io.EOF:
			return nil
		case ended != nil:
			return ended
		case len(ids) == 0:
			continue
		}
		// As in etcd, a renewal does not wait forever, because another node may still save the lease.
		bounded, cancel := context.WithTimeout(ctx, requestTimeout)
		r, err := c.patiently(bounded, func() (reply, error) { return c.renew(bounded, ids) })
		cancel()
		if err != nil {
			return streamError(ctx, err)
		}
		c.feed.served.add(life, r.Revision)
		for i := range r.Leases {
			if err := s.SendMsg(c.leaseResponse(r, i)); err != nil {
				return err
			}
		}
	}
}

func (c *call) renew(ctx context.Context, ids []int64) (reply, error) {
	command := &etcdpb.Command{}
	for _, id := range ids {
		command.Renew = append(command.Renew, uint64(id))
	}
	return c.writeWithLeases(ctx, command, c.anyKey(auth.Data))
}
