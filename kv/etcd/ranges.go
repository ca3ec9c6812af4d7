package etcd

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// readRange reads all pages of a range, and returns the response. It calls afterPage after each
// page but the last.
func (c *call) readRange(ctx context.Context, req *etcdpb.RangeRequest, afterPage func(*keyspace.RangeRead) error) (*keyspace.EncodedRange, error) {
	check := func(p *auth.Permit) error { return c.checkKeys(p, req.Key, req.RangeEnd, auth.Read) }
	read, held := keyspace.NewRangeRead(req), c.newAccount()
	defer held.Resize(0)
	for {
		if err := c.addPage(ctx, read, check); err != nil {
			return nil, err
		}
		if read.Done() {
			break
		}
		if !held.Resize(read.Bytes()) {
			return nil, errOverloaded
		}
		if err := afterPage(read); err != nil {
			return nil, err
		}
	}
	resp := read.Response()
	resp.Rest.Header = c.header(resp.Rest.Header.Revision)
	held.Resize(0)
	size := resp.Size()
	if !c.from.Conn.Enqueue(size) {
		c.cfg.Service.NoteCongested()
		return nil, errOverloaded
	}
	if !c.from.Queue(size, allowance) {
		return nil, errOverloaded
	}
	return &resp, nil
}

// addPage reads the next page of a range.
func (c *call) addPage(ctx context.Context, read *keyspace.RangeRead, check permissions) error {
	r, err := c.readPage(ctx, read, check)
	if r.Reply == nil {
		return err
	}
	// The read decides whether a failure of the keyspace ends the call.
	failure, err := read.Add(r.Reply, r.keys, r.index)
	if err != nil {
		return status.Error(codes.Internal, err.Error())
	}
	return failureError(failure)
}

func checkRange(req *etcdpb.RangeRequest) error {
	return failureError(keyspace.Check(&etcdpb.RequestOp{RequestRange: req}, 0))
}

func (c *call) rangeKeys(ctx context.Context, req *etcdpb.RangeRequest) (*keyspace.EncodedRange, error) {
	if err := checkRange(req); err != nil {
		return nil, err
	}
	return c.readRange(ctx, req, func(*keyspace.RangeRead) error { return nil })
}

// decodedRange is rangeKeys for a handler that needs the keys itself.
func (c *call) decodedRange(ctx context.Context, req *etcdpb.RangeRequest) (*etcdpb.RangeResponse, error) {
	resp, err := c.rangeKeys(ctx, req)
	if err != nil {
		return nil, err
	}
	return resp.Decode()
}

// forGRPC converts a response into a message that gRPC's codec knows.
func forGRPC(resp any, err error) (any, error) {
	keys, encoded := resp.(*keyspace.EncodedRange)
	if !encoded || err != nil {
		return resp, err
	}
	parts, err := keys.Encode()
	return dial.Encoded(parts), err
}

// rangeStream sends the keys of a range as they are read. Only the last response has the header,
// the count and more. As in etcd, no response is without keys unless it is the only one.
func (c *call) rangeStream(ctx context.Context, s messages) error {
	req := &etcdpb.RangeRequest{}
	err := s.RecvMsg(req)
	c.request = req
	switch {
	case err != nil:
		return err
	case checkRange(req) != nil:
		return checkRange(req)
	case !keyspace.InKeyOrder(req):
		return status.Error(codes.Unimplemented, "RangeStream does not support custom sort orders")
	case keyspace.Filtered(req):
		return status.Error(codes.Unimplemented, "RangeStream does not support revision filters")
	}
	last, err := c.readRange(ctx, req, func(read *keyspace.RangeRead) error {
		switch part, ok := read.Take(); {
		case !ok:
			return nil
		case !c.from.Queue(part.Size(), allowance):
			return errOverloaded
		default:
			return sendRange(s, part)
		}
	})
	if err != nil {
		return err
	}
	// etcd needs several responses for more than ten keys, and the tests of clients rely on that.
	const singleResponseKeys = 10
	if first, ok := last.Cut(singleResponseKeys); ok {
		if err := sendRange(s, first); err != nil {
			return err
		}
	}
	return sendRange(s, *last)
}

// sendRange sends a response of RangeStream, which only gRPC serves.
func sendRange(s messages, part keyspace.EncodedRange) error {
	parts, err := part.EncodeStreamed()
	if err != nil {
		return err
	}
	return s.SendMsg(dial.Encoded(parts))
}
