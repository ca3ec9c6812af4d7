package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// failure is the reason why a call has failed, as its client sees it.
type failure struct {
	code    codes.Code
	message string
	reason  kvpb.Reason
}

func (f *failure) Error() string { return f.message }

func failf(code codes.Code, format string, args ...any) *failure {
	return &failure{code: code, message: fmt.Sprintf(format, args...)}
}

func invalidf(format string, args ...any) error { return failf(codes.InvalidArgument, format, args...) }

var (
	errStopping = failf(codes.Unavailable, "the node is stopping: use another one")
	errNoLease  = failf(codes.NotFound, "the lease has expired or was revoked: grant a new one")
)

// classify converts an error of a call (PLAIN-2). cause is why its context has ended, or nil.
func classify(err, cause error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if errors.Is(err, client.ErrOutcomeUnknown) {
		return failf(codes.Unknown, "%s", describe(err, cause))
	}
	if denied, ok := errors.AsType[*grpcio.DeniedError](errors.Join(err, cause)); ok {
		return failf(codes.PermissionDenied, "%v", denied)
	}
	detail, _ := errors.AsType[*core.Error](err)
	switch {
	case errors.Is(err, client.ErrOverloaded):
		return failf(codes.ResourceExhausted, "too much data in flight on this node: retry later")
	case detail == nil || !errors.Is(err, client.ErrInvalid):
		return failf(codes.Unavailable, "%s", describe(err, cause))
	case detail.Rejection == kvpb.Reason_FEATURE_LEVEL_TOO_LOW:
		return &failure{codes.FailedPrecondition, detail.Message, detail.Rejection}
	}
	return &failure{codes.InvalidArgument, detail.Message, detail.Rejection}
}

// describe explains a temporary error without the advice that the Go client gives its users.
func describe(err, cause error) string {
	detail, ok := errors.AsType[*core.Error](err)
	switch {
	case errors.Is(cause, context.DeadlineExceeded), ok && detail.Reason == core.ReasonDeadline:
		message := "the cluster did not respond in time"
		if ok && detail.LastEndpoint >= 0 {
			message += fmt.Sprintf(" (last response: %s)", cmp.Or(detail.LastMessage, detail.LastCode.String()))
		}
		return message + ": if this persists, check with `holdfast status` that a majority of the nodes is up"
	case cause != nil:
		return cause.Error()
	case ok:
		return strings.TrimSuffix(detail.Reason.String()+": "+detail.Message, ": ")
	}
	return err.Error()
}

// notApplied converts the error of a step after which the client's keys are unchanged, even if the
// outcome of the step itself is unknown.
func notApplied(ctx context.Context, err error) error {
	if !errors.Is(err, client.ErrOutcomeUnknown) {
		return err
	}
	return classify(errors.New(describe(err, context.Cause(ctx))), context.Cause(ctx))
}

// response returns the response that stands for the failure in the metrics and in the details of
// the gRPC error.
func (f *failure) response() *kvpb.Response {
	resp := &kvpb.Response{Code: kvpb.Code_INVALID, Message: strings.ToValidUTF8(f.message, "\uFFFD"), Reason: f.reason}
	switch f.code {
	case codes.Unknown:
		resp.Code = kvpb.Code_OUTCOME_UNKNOWN
	case codes.Unavailable:
		resp.Code = kvpb.Code_UNAVAILABLE
	case codes.ResourceExhausted:
		resp.Code = kvpb.Code_OVERLOADED
	case codes.Aborted:
		resp.Code = kvpb.Code_ABORTED
	default:
		resp.Denied = f.code == codes.PermissionDenied
	}
	return resp
}

// refine gives the gRPC error for f.response() the code of the failure, which may be more specific.
// f is nil if the call has failed outside this package.
func (f *failure) refine(err error) error {
	if f == nil {
		return err
	}
	st := status.Convert(err).Proto()
	st.Code = int32(f.code)
	return status.ErrorProto(st)
}

// checkKnown rejects a message that has an unknown field at any depth (PLAIN-6).
func checkKnown(m proto.Message) (err error) {
	message := m.ProtoReflect()
	if len(message.GetUnknown()) > 0 {
		return &failure{codes.InvalidArgument, fmt.Sprintf("%s has a field that this node does not know: "+
			"upgrade the node, or use the holdfast.proto of its version", message.Descriptor().Name()), kvpb.Reason_UNSUPPORTED_REQUEST}
	}
	message.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil:
		case f.IsList():
			for i := 0; i < v.List().Len() && err == nil; i++ {
				err = checkKnown(v.List().Get(i).Message().Interface())
			}
		default:
			err = checkKnown(v.Message().Interface())
		}
		return err == nil
	})
	return err
}
