package etcdapi

import (
	"bytes"
	"maps"
	"slices"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/etcddialog"
)

// Oracle requires that the clients of etcd's API see what package etcdmodel predicts.
const Oracle = "etcd"

// AllKeys returns a request for all keys of a keyspace.
func AllKeys() *etcdpb.RangeRequest {
	return &etcdpb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}
}

// AllChanges returns a request for all changes from a revision on.
func AllChanges(from int64) *etcdpb.WatchCreateRequest {
	return &etcdpb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: from}
}

// OutcomeOf returns what the error of a write says about its effect.
func OutcomeOf(err error) history.Outcome {
	text := status.Convert(err).Message()
	_, rejected := etcddialog.FailureOf(err)
	switch {
	case err == nil:
		return history.OK
	case rejected, text == etcddialog.NoLeader, text == etcddialog.Overloaded:
		return history.Failed
	}
	return history.Unknown
}

func failedWith(err error, f etcdpb.Failure) bool {
	got, _ := etcddialog.FailureOf(err)
	return got == f
}

// IsCompacted reports whether a call has failed because its revision was compacted.
func IsCompacted(err error) bool { return failedWith(err, etcdpb.Failure_COMPACTED) }

// EqualMessages compares two lists of messages.
func EqualMessages[M proto.Message](a, b []M) bool {
	return slices.EqualFunc(a, b, func(x, y M) bool { return proto.Equal(x, y) })
}

// KeysAt returns the keys that a model had at a revision, even if that was compacted.
func KeysAt(m *etcdmodel.Model, revision int64) []*etcdpb.KeyValue {
	keys := map[string]*etcdpb.KeyValue{}
	for _, e := range m.Events(AllChanges(0), 2, revision) {
		keys[string(e.Kv.Key)] = e.Kv
		if e.Type == etcdpb.Event_DELETE {
			delete(keys, string(e.Kv.Key))
		}
	}
	return slices.SortedFunc(maps.Values(keys), func(a, b *etcdpb.KeyValue) int { return bytes.Compare(a.Key, b.Key) })
}
