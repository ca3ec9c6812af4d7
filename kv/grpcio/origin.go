package grpcio

import (
	"context"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/grpcio/intake"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// Origin returns the origin of a call that package service executes. If the node has too many
// clients, it counts the call as a request of the given kind, and returns a *service.Error.
func (k *KV) Origin(ctx context.Context, kind kvpb.RequestKind) (service.Origin, error) {
	if rejection := useConn(ctx); rejection != nil {
		return service.Origin{}, k.Reject(kind, &service.Error{Code: service.Overloaded, Message: rejection.Message})
	}
	from := service.Origin{Caller: service.CallerOf(authenticatedCall(ctx)), Admission: &k.admission, Conn: callConnOf(ctx)}
	if d := k.cfg.Diversion; d != nil {
		from.Returned = func() { d.noteReturned(intake.LinkOf(ctx)) }
	}
	return from, nil
}

// Reject counts a call that fails before it reaches package service, and returns its error.
func (k *KV) Reject(kind kvpb.RequestKind, err *service.Error) error {
	return k.admission.Reject(kind, err)
}

// responseFor returns the response that stands for an error of package service.
func responseFor(err *service.Error) *kvpb.Response {
	return &kvpb.Response{
		Code: err.ResponseCode(), Message: strings.ToValidUTF8(err.Message, "\uFFFD"), Reason: err.Reason,
		Denied: err.Code == service.Denied || err.Code == service.Unauthenticated,
	}
}

// StoreStatus returns the gRPC error of the Store service for an error of package service. It is
// that of the KV service, but some codes are more specific.
func StoreStatus(err error) error {
	failure := service.Classify(err, nil)
	st := status.Convert(statusOf(responseFor(failure))).Proto()
	switch {
	case failure.Code == service.Impossible:
		st.Code = int32(codes.FailedPrecondition)
	case failure.Code == service.NotFound:
		st.Code = int32(codes.NotFound)
	case failure.Code == service.Unknown && failure.CutOff:
		// The client must try another node. The response keeps the outcome unknown.
		st.Code = int32(codes.Unavailable)
	}
	return status.ErrorProto(st)
}

const storeMethods = "/holdfast.store.v1.Store/"

func isStoreMethod(method string) bool { return strings.HasPrefix(method, storeMethods) }

// A failed call of the Store service has this trailer if it has certainly changed nothing.
const (
	OutcomeKey        = "holdfast-outcome"
	OutcomeNotApplied = "not-applied"
)

// reportOutcome sets the trailer for a call that was not applied. The clients of the Store service
// do not have the definition of the Response that the error carries.
func reportOutcome(ctx context.Context, err error) {
	resp, code := responseOf(err), status.Code(err)
	denied := code == codes.PermissionDenied || code == codes.Unauthenticated
	if resp != nil && resp.Code != kvpb.Code_OUTCOME_UNKNOWN || resp == nil && denied {
		_ = grpc.SetTrailer(ctx, metadata.Pairs(OutcomeKey, OutcomeNotApplied)) // it fails if the client is gone
	}
}
