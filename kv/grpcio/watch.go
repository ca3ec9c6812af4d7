package grpcio

import (
	"bytes"
	"errors"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

var eventKinds = map[client.EventKind]kvpb.WatchEventKind{
	client.EventPut: kvpb.WatchEventKind_CHANGED, client.EventDelete: kvpb.WatchEventKind_ERASED,
	client.EventReset: kvpb.WatchEventKind_RESET, client.EventSynced: kvpb.WatchEventKind_SYNCED,
}

// Watch implements the KV service.
func (k *KV) Watch(in *kvpb.WatchRequest, stream kvpb.KV_WatchServer) error {
	if k.cfg.Service == nil {
		return k.UnimplementedKVServer.Watch(in, stream)
	}
	ctx := stream.Context()
	from, err := k.Origin(ctx, kvpb.RequestKind_WATCH)
	if err != nil {
		return statusOf(responseFor(service.Classify(err, nil)))
	}
	spec := client.WatchSpec{Keys: in.Keys, Prefix: in.Prefix, State: in.State, Token: in.Token, Progress: true}
	conn, token := callConnOf(ctx), in.Token
	if len(token) == 0 {
		token = core.ResetToken(spec)
	}
	return watchStatus(k.cfg.Service.Watch(ctx, from, spec, func(changes *client.Changes) error {
		if len(changes.Events) == 0 && bytes.Equal(changes.Token, in.Token) {
			return nil // the watch has resumed, and has nothing new
		}
		for _, resp := range watchResponses(changes, token, k.cfg.MaxWatchResponse) {
			conn.AddUnsent(proto.Size(resp))
			if err := conn.send(func() error { return stream.Send(resp) }); err != nil {
				return err
			}
		}
		token = changes.Token
		return nil
	}))
}

// maxWatchResponse is the default of KVConfig.MaxWatchResponse. Together with one large value it
// stays below the 4 MiB that gRPC clients accept by default.
const maxWatchResponse = 1 << 20

// watchResponses converts changes into one or more responses. All but the last one repeat the
// previous token, since the new token also covers the events that are still to come.
func watchResponses(changes *client.Changes, previous []byte, maxBytes int) []*kvpb.WatchResponse {
	resp, size := &kvpb.WatchResponse{Token: previous}, 0
	all := []*kvpb.WatchResponse{resp}
	for i := range changes.Events {
		if size >= maxBytes {
			resp, size = &kvpb.WatchResponse{Token: previous}, 0
			all = append(all, resp)
		}
		e := &changes.Events[i]
		event := &kvpb.WatchEvent{Kind: eventKinds[e.Kind], Partition: uint32(e.Partition), Key: e.Key, Value: e.Value, Version: e.Version}
		resp.Events, size = append(resp.Events, event), size+proto.Size(event)
	}
	resp.Token, resp.Synced = changes.Token, changes.Synced
	return all
}

// watchStatus returns the gRPC error for the end of a watch. A watch applies nothing, so the error
// has no outcome. gRPC itself converts the errors of the stream and of its context.
func watchStatus(err error) error {
	failure, ok := errors.AsType[*service.Error](err)
	if !ok {
		return err
	}
	resp := responseFor(failure)
	return status.Error(status.Code(statusOf(resp)), resp.Message)
}
