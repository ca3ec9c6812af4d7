package auth

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Rights are what a caller may do, or what a request needs.
type Rights uint8

const (
	// Read and Write are for keys and values. They have the numbers of users.Rights.
	Read Rights = 1 << iota
	Write
	// View is for the state of the cluster.
	View
	// Operate changes nodes, members and leaders.
	Operate
	// Speak is for messages between nodes.
	Speak

	// None is what everybody with a valid certificate may do.
	None Rights = 0
	// Data is all that concerns keys.
	Data = Read | Write
	// All is every right.
	All = Data | View | Operate | Speak
)

// Of returns the rights of a role.
func Of(role secure.Role) Rights {
	switch role {
	case secure.Node:
		return All
	case secure.Operator:
		return All &^ Speak
	case secure.Viewer:
		return View
	case secure.User:
		return Data
	}
	return None
}

// Missing says which role has the rights that a caller lacks.
func Missing(needs, has Rights) string {
	switch lacks := needs &^ has; {
	case lacks&Speak != 0:
		return "a node"
	case lacks&Operate != 0:
		return "an operator"
	case lacks&View != 0:
		return "a viewer or an operator"
	}
	return "a user or an operator"
}

// Method returns what a call needs before its messages are known. public: it needs no certificate.
// known is false for a method that the table does not name. The name is as gRPC has it, such as
// /holdfast.v1.KV/Put.
func Method(name string) (needs Rights, public, known bool) {
	full := strings.ReplaceAll(strings.TrimPrefix(name, "/"), "/", ".")
	switch service, _, _ := strings.Cut(full, "."); {
	case strings.HasPrefix(full, "grpc.health.v1.Health."):
		return None, true, true // one word
	case service == "grpc" && strings.HasPrefix(full, "grpc.reflection."):
		return None, false, true
	}
	needs, known = rules[protoreflect.FullName(full)]
	return needs, false, known
}

// Needs returns what a message needs, besides what its method does.
func Needs(m proto.Message) (Rights, error) { return needs(m.ProtoReflect()) }

// OnlyData reports whether requests of a kind need no rights but Data, whatever they contain.
// Unknown kinds are among them, since no node executes them.
func OnlyData(kind kvpb.RequestKind) bool { return !slices.Contains(special, kind) }

// special are the kinds of requests for which Data is not enough.
var special = func() (kinds []kvpb.RequestKind) {
	values := kvpb.RequestKind(0).Descriptor().Values()
	for i := range values.Len() {
		if v := values.Get(i); rules[v.FullName()]&^Data != 0 {
			kinds = append(kinds, kvpb.RequestKind(v.Number()))
		}
	}
	return kinds
}()

func needs(m protoreflect.Message) (all Rights, err error) {
	if len(m.GetUnknown()) > 0 {
		return 0, fmt.Errorf("%s has fields that this node does not know", m.Descriptor().Name())
	}
	add := func(name protoreflect.FullName) {
		needs, known := rules[name]
		if all |= needs; !known && err == nil {
			err = fmt.Errorf("this node has no rule for %s", name)
		}
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		add(f.FullName())
		switch {
		case f.Enum() != nil:
			value := f.Enum().Values().ByNumber(v.Enum())
			if value == nil {
				err = fmt.Errorf("%s has a value that this node does not know", f.FullName())
				return false
			}
			add(value.FullName())
		case f.Message() != nil && f.IsList():
			for i := range v.List().Len() {
				more, inner := needs(v.List().Get(i).Message())
				if all |= more; err == nil {
					err = inner
				}
			}
		case f.Message() != nil:
			more, inner := needs(v.Message())
			if all |= more; err == nil {
				err = inner
			}
		}
		return err == nil
	})
	return all, err
}
