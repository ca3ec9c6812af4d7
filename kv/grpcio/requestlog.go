package grpcio

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// administersKeyspace reports whether a request may drop a keyspace, begin or end its load, or
// change its settings.
func administersKeyspace(req *kvpb.Request) bool {
	return req.Kind == kvpb.RequestKind_KEYSPACE_WRITE && len(req.Ops) == 1 && keyspace.Administers(req.Ops[0].GetValue())
}

func requesterOf(ctx context.Context) service.Requester {
	return service.Requester{Address: addressOf(ctx), Caller: service.CallerOf(authenticatedCall(ctx))}
}

// logRequest passes a request that has ended to the request log. size is its requestBytes. The
// front ends of this node log their calls themselves, since they know the client.
func (k *KV) logRequest(ctx context.Context, req *kvpb.Request, size int, resp *kvpb.Response, took time.Duration) {
	if administersKeyspace(req) {
		k.logKeyspaceChange(ctx, req.Ops[0], resp)
		return
	}
	switch req.Kind {
	case kvpb.RequestKind_READ, kvpb.RequestKind_WRITE, kvpb.RequestKind_TXN, kvpb.RequestKind_SCAN, kvpb.RequestKind_RANGE:
	default: // The others wait on purpose, or continue an earlier request.
		return
	}
	if ownClient := connOf(ctx) == nil; ownClient {
		return
	}
	k.cfg.Service.RequestLog().Finished(took, size+contentBytes(resp), func() service.LoggedRequest {
		r := service.LoggedRequest{Requester: requesterOf(ctx), Method: req.Kind.String(), Outcome: resp.Code.String(), Key: req.ScanPrefix}
		if req.Range != nil {
			r.Key = req.Range.From
			r.End = req.Range.To
		} else if len(req.Ops) > 0 {
			r.Key = req.Ops[0].GetKey()
		}
		return r
	})
}

func (k *KV) logKeyspaceChange(ctx context.Context, op *kvpb.Op, resp *kvpb.Response) {
	var command etcdpb.Command
	var reply etcdpb.Reply
	if resp.Code != kvpb.Code_OK || len(resp.Results) != 1 {
		return
	}
	decoded := proto.Unmarshal(op.Value, &command) == nil && proto.Unmarshal(resp.Results[0].GetValue(), &reply) == nil
	if !decoded || reply.Failure != etcdpb.Failure_SUCCESS {
		return
	}
	attrs := []any{"revision", reply.Revision}
	message := "changed the settings of a keyspace"
	switch {
	case command.Load != nil:
		message = loadMessages[command.Load.Step]
	case command.Drop:
		message = "dropped a keyspace"
	}
	if command.Quota != nil {
		attrs = append(attrs, "quota", *command.Quota)
	}
	if command.RetentionMs != nil {
		attrs = append(attrs, "history", time.Duration(*command.RetentionMs)*time.Millisecond)
	}
	if message != "" {
		k.cfg.Service.RequestLog().Changed(message, string(op.Key), requesterOf(ctx), attrs...)
	}
}

var loadMessages = map[etcdpb.Load_Step]string{
	etcdpb.Load_BEGIN:   "began to load a keyspace",
	etcdpb.Load_REPLACE: "began to replace a keyspace",
	etcdpb.Load_FINISH:  "loaded or replaced a keyspace",
	etcdpb.Load_CANCEL:  "gave up loading or replacing a keyspace",
}
