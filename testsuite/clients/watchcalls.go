package clients

import (
	"context"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// watchCall is a gRPC call that streams changes.
type watchCall struct {
	name string
	open func(context.Context, *grpc.ClientConn, *client.WatchSpec) (receive func() (*client.Changes, error), err error)
}

var watchCalls = []watchCall{{"gRPC", watchKV}, {"Store", watchStore}}

var eventKinds = map[kvpb.WatchEventKind]client.EventKind{
	kvpb.WatchEventKind_CHANGED: client.EventPut, kvpb.WatchEventKind_ERASED: client.EventDelete,
	kvpb.WatchEventKind_RESET: client.EventReset, kvpb.WatchEventKind_SYNCED: client.EventSynced,
}

func watchKV(ctx context.Context, conn *grpc.ClientConn, spec *client.WatchSpec) (func() (*client.Changes, error), error) {
	stream, err := kvpb.NewKVClient(conn).Watch(ctx, &kvpb.WatchRequest{Keys: spec.Keys, Prefix: spec.Prefix, State: spec.State, Token: spec.Token})
	return func() (*client.Changes, error) {
		resp, err := stream.Recv()
		changes := &client.Changes{Token: resp.GetToken(), Synced: resp.GetSynced()}
		for _, e := range resp.GetEvents() {
			changes.Events = append(changes.Events, client.Event{Kind: eventKinds[e.Kind], Partition: int(e.Partition), Key: e.Key, Value: e.Value, Version: e.Version})
		}
		return changes, err
	}, err
}

var storeEventKinds = map[storepb.Event_Kind]client.EventKind{
	storepb.Event_PUT: client.EventPut, storepb.Event_DELETE: client.EventDelete,
	storepb.Event_RESET: client.EventReset, storepb.Event_SYNCED: client.EventSynced,
}

func watchStore(ctx context.Context, conn *grpc.ClientConn, spec *client.WatchSpec) (func() (*client.Changes, error), error) {
	in := &storepb.WatchRequest{Keys: spec.Keys, Prefix: spec.Prefix, InitialState: spec.State, ResumeToken: spec.Token}
	stream, err := storepb.NewStoreClient(conn).Watch(ctx, in)
	return func() (*client.Changes, error) {
		resp, err := stream.Recv()
		changes := &client.Changes{Token: resp.GetResumeToken(), Synced: resp.GetSynced()}
		for _, e := range resp.GetEvents() {
			changes.Events = append(changes.Events, client.Event{Kind: storeEventKinds[e.Kind], Partition: int(e.Group), Key: e.Key, Value: e.Value, Version: e.Version})
		}
		return changes, err
	}, err
}
