package etcd

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

const (
	// version is the release of etcd whose behavior the server has. Clients choose features by it:
	// Kubernetes stops requesting progress below 3.5.13.
	version = "3.7.0"
	// announcePause is the pause after a failed announcement.
	announcePause = time.Second
)

// announce keeps this node in the member list of the keyspace, until the server stops. Patroni and
// Vault replace their endpoints with that list.
func (sp *space) announce() {
	for pause := time.Duration(0); sleep.For(sp.stopping, pause); {
		pause = keyspace.AnnounceEvery
		r, err := sp.send(sp.stopping, &etcdpb.Command{Announce: sp.self}, 0)
		if err != nil {
			pause = announcePause
		} else if r.Failure != etcdpb.Failure_SUCCESS {
			sp.cfg.Logger.Warn("cannot add this node to the member list of a keyspace", "keyspace", string(sp.name), "error", failureError(r.Failure))
		}
	}
}

// memberList is public, because Patroni asks for it before it logs in. As in etcd, its header has
// no revision.
func (c *call) memberList(ctx context.Context, _ *etcdpb.Empty) (*etcdpb.MemberListResponse, error) {
	r, err := c.read(ctx, &etcdpb.Query{Members: true}, c.anyKey(auth.Data))
	members := slices.DeleteFunc(r.GetMembers(), func(m *etcdpb.Member) bool {
		return m.ID == c.self.ID || c.cfg.IsMember == nil || !c.cfg.IsMember(m.ID)
	})
	members = append(members, c.self)
	slices.SortFunc(members, func(a, b *etcdpb.Member) int { return cmp.Compare(a.ID, b.ID) })
	return &etcdpb.MemberListResponse{Header: c.header(0), Members: members}, err
}

func (c *call) status(ctx context.Context, _ *etcdpb.Empty) (*etcdpb.StatusResponse, error) {
	r, err := c.read(ctx, &etcdpb.Query{Summary: true}, c.anyKey(auth.Data))
	if err != nil {
		return nil, err
	}
	if c.cfg.IsMember == nil {
		r.node = c.self.ID
	}
	// etcdctl divides by the size, which in etcd is never below a few pages.
	const page = 4096
	size := r.Summaries[0].Bytes + r.Summaries[0].HistoryBytes + page
	return &etcdpb.StatusResponse{
		Header: c.header(r.Revision), Version: version, StorageVersion: version, DbSize: size, DbSizeInUse: size,
		Leader: r.node, RaftTerm: term, RaftIndex: r.index, RaftAppliedIndex: r.index, DowngradeInfo: &etcdpb.Empty{},
	}, nil
}

// acknowledge responds to a request that has nothing to do here.
func (c *call) acknowledge(ctx context.Context, _ *etcdpb.Empty) (*etcdpb.HeaderResponse, error) {
	r, err := c.read(ctx, &etcdpb.Query{}, c.anyKey(auth.Data))
	return &etcdpb.HeaderResponse{Header: c.header(r.GetRevision())}, err
}

// alarm lists or disarms the alarms, of which there are never any.
func (c *call) alarm(ctx context.Context, req *etcdpb.AlarmRequest) (*etcdpb.HeaderResponse, error) {
	if req.Action == etcdpb.AlarmRequest_ACTIVATE {
		return nil, etcdError(codes.Unimplemented, "Holdfast has no alarms")
	}
	return c.acknowledge(ctx, nil)
}
