package store

import (
	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// Watch implements the Store service, through KV.Watch.
func (s *Service) Watch(in *storepb.WatchRequest, stream storepb.Store_WatchServer) error {
	if err := checkKnown(in); err != nil {
		return s.reject(kvpb.RequestKind_WATCH, err)
	}
	req := &kvpb.WatchRequest{Keys: in.Keys, Prefix: in.Prefix, State: in.InitialState, Token: in.ResumeToken}
	return s.kv.Watch(req, watchStream{stream})
}

var eventKinds = map[kvpb.WatchEventKind]storepb.Event_Kind{
	kvpb.WatchEventKind_CHANGED: storepb.Event_PUT, kvpb.WatchEventKind_ERASED: storepb.Event_DELETE,
	kvpb.WatchEventKind_RESET: storepb.Event_RESET, kvpb.WatchEventKind_SYNCED: storepb.Event_SYNCED,
}

// watchStream converts the responses of KV.Watch.
type watchStream struct{ grpc.ServerStream }

// Send implements kvpb.KV_WatchServer.
func (w watchStream) Send(resp *kvpb.WatchResponse) error {
	out := &storepb.WatchResponse{ResumeToken: resp.Token, Synced: resp.Synced}
	for _, e := range resp.Events {
		out.Events = append(out.Events, &storepb.Event{Kind: eventKinds[e.Kind], Key: e.Key, Value: e.Value, Version: e.Version, Group: e.Partition})
	}
	return w.SendMsg(out)
}
