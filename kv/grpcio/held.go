package grpcio

import (
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// HeldBytes returns the memory that the service holds for its clients (GRPC-10).
func (k *KV) HeldBytes() int64 { return k.held.Bytes() }

// The approximate memory of messages without their content. smallRequestBytes is charged for each
// request on a Stream, and includes the content of one that is not large.
const (
	smallRequestBytes = 512
	watchKeyBytes     = 32
	baseResponseBytes = 384
	elementBytes      = 96
)

// requestBytes is the approximate memory of a request's content, including fields that its kind
// does not use and fields that this version does not know.
func requestBytes(req *kvpb.Request) int {
	digests := 0
	for _, op := range req.Ops {
		digests += len(op.GetRangeDigests())
	}
	return req.SizeVT() + service.OpBytes*len(req.Ops) + elementBytes*digests + watchKeyBytes*len(req.WatchKeys) +
		8*(len(req.Range.GetPartitions())+len(req.Range.GetIndexes()))
}

// contentBytes is the size of the keys, values and other content in a response. The response is at
// least as large on the wire.
func contentBytes(resp *kvpb.Response) int {
	size := resp.Table.SizeVT() + resp.Range.SizeVT()
	for _, l := range resp.Leases {
		size += l.SizeVT()
	}
	for _, r := range resp.Results {
		size += len(r.Value)
	}
	for _, p := range resp.Pairs {
		size += len(p.Key) + len(p.Value)
	}
	for _, c := range resp.Changes {
		size += len(c.Key) + len(c.Value)
	}
	return size
}

// responseBytes is the approximate memory of a response.
func responseBytes(resp *kvpb.Response) int {
	elements := len(resp.Results) + len(resp.Pairs) + len(resp.Changes) + len(resp.Leases) +
		len(resp.Table.GetPlaces()) + len(resp.Table.GetNodes()) + len(resp.Range.GetElsewhere())
	return baseResponseBytes + len(resp.Message) + len(resp.LeaderAddress) + elementBytes*elements + contentBytes(resp)
}

// isReadOnly reports whether a request changes nothing, so that its response may be dropped.
func isReadOnly(req *kvpb.Request) bool { return service.ReadOnly(req.Kind) }

// failed returns the response to a request that package service has rejected, or whose response it
// has dropped.
func failed(id uint64, err *service.Error) *kvpb.Response {
	resp := responseFor(err)
	resp.Id = id
	if err == service.ErrResultDropped {
		resp.Message += ": repeat the request with the same session and sequence number"
	}
	return resp
}
