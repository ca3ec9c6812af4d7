package server

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

var eventKinds = map[client.EventKind]kvpb.WatchEventKind{
	client.EventPut: kvpb.WatchEventKind_CHANGED, client.EventDelete: kvpb.WatchEventKind_ERASED,
	client.EventReset: kvpb.WatchEventKind_RESET, client.EventSynced: kvpb.WatchEventKind_SYNCED,
}

// watch serves one call of KV.Watch. It fetches more changes only when the previous ones have been
// sent.
func (s *Server) watch(stopping <-chan struct{}, in *kvpb.WatchRequest, stream *grpcio.WatchCall) error {
	c, err := s.embedded.open()
	if err != nil {
		return status.Error(codes.Unavailable, err.Error())
	}
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(nil)
	go func() {
		select {
		case <-stopping:
			cancel(errStopping)
		case <-ctx.Done():
		}
	}()
	spec := client.WatchSpec{Keys: in.Keys, Prefix: in.Prefix, State: in.State, Token: in.Token, Progress: true}
	spec.Patience = cmp.Or(s.cfg.unaryTimeout, watchPatience)
	// Each page of a state is sent at once. Pages that waited for the rest could fill the node's
	// memory for clients, and the node would then reject the reads of the rest forever.
	spec.StateBytes = 1
	token := in.Token
	if len(token) == 0 {
		token = core.ResetToken(spec)
	}
	for changes, err := range c.WatchWithin(ctx, spec, stream) {
		if err != nil {
			return watchStatus(context.Cause(ctx), err)
		}
		if len(changes.Events) == 0 && bytes.Equal(changes.Token, in.Token) {
			continue // the watch has resumed, and has nothing new
		}
		for _, resp := range watchResponses(changes, token, cmp.Or(s.cfg.Tuning.WatchResponseBytes, maxWatchResponse)) {
			if err := stream.Send(resp); err != nil {
				return err
			}
		}
		token = changes.Token
	}
	return nil
}

// watchPatience is how long a watch looks for the leader of a partition. A node may be unable to
// reach one leader without being cut off, and another node may do better.
const watchPatience = 10 * time.Second

// maxWatchResponse is the size at which a response takes no further events. Together with one
// large value it stays below the 4 MiB that gRPC clients accept by default.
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

// watchStatus returns the status of a watch that ended with an error. cause is why its context
// ended, nil if it did not.
func watchStatus(cause, err error) error {
	detail, _ := errors.AsType[*core.Error](err)
	switch {
	case errors.Is(cause, errStopping), errors.Is(cause, grpcio.ErrCutOff):
		return status.Error(codes.Unavailable, cause.Error())
	case cause != nil:
		return status.FromContextError(cause).Err()
	case detail != nil && detail.Reason == core.ReasonDeadline:
		return status.Error(codes.Unavailable, "this node cannot reach the leader of a watched partition: resume from the last token, preferably on another node")
	case errors.Is(err, client.ErrOverloaded):
		return status.Error(codes.Unavailable, "the node has no memory for the events of this watch: read them faster, and resume from the last token")
	case errors.Is(err, client.ErrInvalid):
		return status.Error(codes.InvalidArgument, err.Error())
	}
	return status.Error(codes.Unavailable, err.Error())
}
