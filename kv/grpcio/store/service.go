package store

import (
	"cmp"
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// Service is the Store service of one node.
type Service struct {
	storepb.UnimplementedStoreServer
	service *service.Service
	kv      *grpcio.KV
}

// New returns the Store service, whose calls share the limits and the metrics of kv.
func New(s *service.Service, kv *grpcio.KV) *Service { return &Service{service: s, kv: kv} }

// serve runs a unary call, and returns its result or its gRPC error. invalid is set if in could not
// be converted. Such a call is counted as a request of the given kind.
func serve[R any](ctx context.Context, s *Service, in proto.Message, kind kvpb.RequestKind, invalid error, run func(service.Origin) (*R, error)) (*R, error) {
	if err := cmp.Or(checkKnown(in), invalid); err != nil {
		return nil, s.reject(kind, err)
	}
	from, err := s.kv.Origin(ctx, kind)
	if err != nil {
		return nil, grpcio.StoreStatus(err)
	}
	out, err := run(from)
	if err != nil {
		return nil, grpcio.StoreStatus(err)
	}
	return out, nil
}

// reject counts an invalid call, and returns its gRPC error.
func (s *Service) reject(kind kvpb.RequestKind, err error) error {
	return grpcio.StoreStatus(s.kv.Reject(kind, service.Classify(err, nil)))
}

func invalidf(format string, args ...any) error {
	return service.Errorf(service.Invalid, format, args...)
}

// checkKnown rejects a message that has an unknown field at any depth.
func checkKnown(m proto.Message) (err error) {
	message := m.ProtoReflect()
	if len(message.GetUnknown()) > 0 {
		return &service.Error{
			Code: service.Invalid, Reason: kvpb.Reason_UNSUPPORTED_REQUEST,
			Message: fmt.Sprintf("%s has a field that this node does not know: "+
				"upgrade the node, or use the holdfast.proto of its version", message.Descriptor().Name()),
		}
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
