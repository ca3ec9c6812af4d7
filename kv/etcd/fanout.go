package etcd

import (
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

// fieldWatchID is the number of the field watch_id in a WatchResponse.
const fieldWatchID = 2

// fanOut encodes the responses of a watch stream for gRPC. If several watches in a row receive the
// same events, their responses differ only in the ID, and share the encoding of all else.
type fanOut struct {
	// last is the last response, and shared is its encoding without the ID.
	last   *etcdpb.WatchResponse
	shared []byte
}

// encode returns the encoding of a response, which it keeps, and the size of that.
func (f *fanOut) encode(resp *etcdpb.WatchResponse) (message dial.Encoded, size int, err error) {
	id := protowire.AppendVarint(protowire.AppendTag(nil, fieldWatchID, protowire.VarintType), uint64(resp.WatchId))
	resp.WatchId = 0
	if !f.repeats(resp) {
		if f.shared, err = proto.Marshal(resp); err != nil {
			*f = fanOut{}
			return nil, 0, err
		}
		f.last = resp
	}
	return dial.Encoded{id, f.shared}, len(id) + len(f.shared), nil
}

// repeats compares events by their addresses, because the hub shares them among its watches.
func (f *fanOut) repeats(resp *etcdpb.WatchResponse) bool {
	return len(resp.Events) > 0 && slices.Equal(resp.Events, f.last.GetEvents()) &&
		resp.Header.Revision == f.last.Header.Revision && resp.Fragment == f.last.Fragment
}
