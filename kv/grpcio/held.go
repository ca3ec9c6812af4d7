package grpcio

import (
	"sync/atomic"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// largeBytes is the size from which requests and responses are counted by their bytes. Smaller ones
// are bounded by their number.
const largeBytes = 1 << 10

// hugeBytes is the size from which the response to a read is dropped when the node is full, even if
// its client has read all other responses. It is more than one value.
const hugeBytes = 2 << 20

// held counts the bytes held for all clients: requests in flight, responses that wait to be sent,
// and responses that gRPC has accepted but not written yet (GRPC-10).
type held struct {
	limit int64
	bytes atomic.Int64
}

func (h *held) add(n int) { h.bytes.Add(int64(n)) }

// full reports whether to reject large requests.
func (h *held) full() bool { return h.bytes.Load() > h.limit }

// overfull reports whether to drop large responses. It leaves room for the responses to the
// requests that were accepted before the node was full.
func (h *held) overfull() bool { return h.bytes.Load() > h.limit+h.limit/4 }

// share returns the limit for one client: a part of the free bytes, so that something is left for
// others even if many clients use their whole share.
func (h *held) share() int { return int(max(0, h.limit-h.bytes.Load()) / 4) }

// HeldBytes returns the memory that the service holds for its clients (GRPC-10).
func (k *KV) HeldBytes() int64 { return k.held.bytes.Load() }

// The approximate memory of messages without their content. smallRequestBytes is charged for each
// request on a Stream, and includes the content of one that is not large.
const (
	smallRequestBytes = 512
	opBytes           = 160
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
	return req.SizeVT() + opBytes*len(req.Ops) + elementBytes*digests + watchKeyBytes*len(req.WatchKeys) +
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
func isReadOnly(req *kvpb.Request) bool { return classOf(req) != classWrite }

// overloaded returns the response to a request for which there is no memory.
func overloaded(id uint64) *kvpb.Response {
	return &kvpb.Response{Id: id, Code: kvpb.Code_OVERLOADED, Message: "too much data in flight on this node: retry later"}
}

// resultBuffers times KVConfig.MaxBuffered may wait for one client before the results of its writes
// are dropped. The limit is higher than that for reads, because a write costs more to repeat.
const resultBuffers = 4

// lacksRoomFor reports whether a response must be dropped although its request was admitted: a
// small request can have a large result. waiting is the size of the responses that the client has
// not read yet.
func (k *KV) lacksRoomFor(resp *kvpb.Response, c class, waiting int) bool {
	content := contentBytes(resp)
	if c != classWrite {
		return content >= hugeBytes && k.held.overfull()
	}
	return content >= largeBytes && (waiting > resultBuffers*k.cfg.MaxBuffered || k.held.overfull())
}

// dropped replaces a response for which there is no memory. A write that was applied cannot be
// reported as not applied.
func dropped(resp *kvpb.Response, c class) *kvpb.Response {
	if c != classWrite || resp.Code == kvpb.Code_CONDITION_FAILED {
		return overloaded(resp.Id)
	}
	return &kvpb.Response{Id: resp.Id, Code: kvpb.Code_OUTCOME_UNKNOWN, Message: droppedResult + repeatInSession}
}

const (
	droppedResult   = "too much data in flight on this node to return the result"
	repeatInSession = ": repeat the request with the same session and sequence number"
)
