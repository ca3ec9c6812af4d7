package auth

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// methodRule returns the permissions that a call requires before its messages are known. name is
// the full name of a gRPC method, such as /holdfast.v1.KV/Put. A public method requires no
// authentication. known is false if the method has no rule.
func methodRule(name string) (required Permissions, public, known bool) {
	full := strings.ReplaceAll(strings.TrimPrefix(name, "/"), "/", ".")
	switch {
	case strings.HasPrefix(full, "grpc.health.v1.Health."):
		return None, true, true // a health check reveals only one word
	case strings.HasPrefix(full, "grpc.reflection."):
		return None, false, true
	}
	if method, ok := strings.CutPrefix(full, storeService); ok {
		required, known = storeRules[method]
		return required, false, known
	}
	required, known = rules[protoreflect.FullName(full)]
	return required, false, known
}

// onlyData reports whether requests of a kind require no permissions beyond Data, whatever they
// contain. That includes unknown kinds, since no node executes them.
func onlyData(kind kvpb.RequestKind) bool { return !slices.Contains(privilegedKinds, kind) }

// privilegedKinds are the kinds of requests for which Data is not enough.
var privilegedKinds = func() (kinds []kvpb.RequestKind) {
	values := kvpb.RequestKind(0).Descriptor().Values()
	for i := range values.Len() {
		if v := values.Get(i); rules[v.FullName()]&^Data != 0 {
			kinds = append(kinds, kvpb.RequestKind(v.Number()))
		}
	}
	return kinds
}()

// requiredBy returns the permissions that a message requires in addition to those of its method. It
// fails if the message has a field or a value without a rule (ACCESS-1).
func requiredBy(m protoreflect.Message) (all Permissions, err error) {
	if len(m.GetUnknown()) > 0 {
		return 0, unsupported("%s has fields that this node does not know", m.Descriptor().Name())
	}
	addRule := func(name protoreflect.FullName) {
		required, known := rules[name]
		all |= required
		if !known && err == nil {
			err = unsupported("this node has no rule for %s", name)
		}
	}
	addNested := func(nested protoreflect.Message) {
		required, nestedErr := requiredBy(nested)
		all |= required
		if err == nil {
			err = nestedErr
		}
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		addRule(f.FullName())
		switch {
		case f.Enum() != nil:
			value := f.Enum().Values().ByNumber(v.Enum())
			if value == nil {
				err = unsupported("%s has a value that this node does not know", f.FullName())
				return false
			}
			addRule(value.FullName())
		case f.Message() != nil && f.IsList():
			for i := range v.List().Len() {
				addNested(v.List().Get(i).Message())
			}
		case f.Message() != nil:
			addNested(v.Message())
		}
		return err == nil
	})
	return all, err
}

// unsupported returns the error for a request with a field or a value that this node does not know.
func unsupported(format string, args ...any) error {
	return rejection(kvpb.Reason_UNSUPPORTED_REQUEST, format, args...)
}
