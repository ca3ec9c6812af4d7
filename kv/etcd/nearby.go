package etcd

import (
	"context"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// readNearby is read for a query that any replica can answer.
func (c *call) readNearby(ctx context.Context, query *etcdpb.Query, check permissions) (reply, error) {
	return c.execute(ctx, request{Call: readCall(check), message: query, send: c.exchangeNearby, forwarded: true})
}

// readPartNearby is readPart for such a query.
func (c *call) readPartNearby(ctx context.Context, query *etcdpb.Query, check permissions) (reply, error) {
	return c.execute(ctx, request{Call: readCall(check), message: query, send: c.exchangeNearby})
}

// readPage is readPartNearby for the next page of a range.
func (c *call) readPage(ctx context.Context, read *keyspace.RangeRead, check permissions) (reply, error) {
	page, stale := read.Next()
	send := func(ctx context.Context, own *client.Client, op client.Op) (r reply, err error) {
		op.Stale = stale
		res, err := c.doNearby(ctx, own, op)
		if err != nil {
			return r, err
		}
		r = replyOf(&res)
		r.Reply, r.keys, err = keyspace.DecodePage(res.Value)
		return r, err
	}
	return c.execute(ctx, request{Call: readCall(check), message: &etcdpb.Query{Page: page, PageSize: c.cfg.Limits.Page}, send: send})
}

// exchangeNearby is exchange for a query that any replica can answer.
func (sp *space) exchangeNearby(ctx context.Context, own *client.Client, op client.Op) (reply, error) {
	return decodeReply(sp.doNearby(ctx, own, op))
}

// doNearby executes a query on this node's replica, so that the result need not cross the network.
// It is linearizable unless op.Stale is set. The node rejects it if it has no replica, or a slow
// one (NODE-40). The node's own client then finds another one.
//
// The result names no node, because that need not be the leader.
func (sp *space) doNearby(ctx context.Context, own *client.Client, op client.Op) (res client.Result, err error) {
	if sp.cfg.AskNode != nil {
		resp := sp.cfg.AskNode(ctx, &kvpb.Request{
			Kind: kvpb.RequestKind_KEYSPACE_READ, Stale: op.Stale, Follower: !op.Stale, Ops: []*kvpb.Op{{Key: op.Key, Value: op.Value}},
		})
		switch {
		case resp.Code == kvpb.Code_OK:
			res.Index = resp.Index
			res.Value = resp.Results[0].Value
			return res, nil
		case resp.Reason == kvpb.Reason_WAITED_TOO_LONG:
			return res, service.ErrTooBusy
		}
	}
	res, err = own.Do(ctx, op)
	res.Node = 0
	return res, err
}
