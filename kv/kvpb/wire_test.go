package kvpb_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// releasedWire maps each list of released messages to today's definitions.
var releasedWire = map[string]protoreflect.FileDescriptor{
	"testdata/wire.txt":     kvpb.File_kv_kvpb_kvpb_proto,
	"testdata/store.txt":    storepb.File_kv_kvpb_storepb_holdfast_proto,
	"testdata/keyspace.txt": etcdpb.File_kv_etcdpb_keyspace_proto,
}

var rewriteWire = flag.Bool("rewrite-wire", false, "write the lists in testdata with today's messages; only for a release")

// wire lists what programs of different versions must agree on.
func wire(f protoreflect.FileDescriptor) []string {
	var out []string
	add := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	for i := range f.Services().Len() {
		methods := f.Services().Get(i).Methods()
		for j := range methods.Len() {
			m := methods.Get(j)
			add("rpc %s(%s, stream=%v) (%s, stream=%v)", m.FullName(), m.Input().Name(), m.IsStreamingClient(), m.Output().Name(), m.IsStreamingServer())
		}
	}
	for i := range f.Enums().Len() {
		values := f.Enums().Get(i).Values()
		for j := range values.Len() {
			add("enum %s %d %s", f.Enums().Get(i).Name(), values.Get(j).Number(), values.Get(j).Name())
		}
	}
	for i := range f.Messages().Len() {
		fields := f.Messages().Get(i).Fields()
		for j := range fields.Len() {
			x := fields.Get(j)
			of := x.Kind().String()
			if x.Message() != nil {
				of = string(x.Message().Name())
			} else if x.Enum() != nil {
				of = string(x.Enum().Name())
			}
			add("message %s %d %s %s %s", f.Messages().Get(i).Name(), x.Number(), x.Name(), x.Cardinality(), of)
		}
	}
	slices.Sort(out)
	return out
}

// Goal: KVPB-1, nodes and clients of released versions understand today's, so that a cluster can be
// upgraded node by node.
// Method: methods, enum values and fields with their numbers and types are compared with the
// released ones; more is fine.
func TestReleasedMessagesStay(t *testing.T) {
	for list, file := range releasedWire {
		today := wire(file)
		if *rewriteWire {
			require.NoError(t, os.WriteFile(list, []byte(strings.Join(today, "\n")+"\n"), 0o644))
		}
		content, err := os.ReadFile(list)
		require.NoError(t, err)
		lost := slices.DeleteFunc(strings.Split(strings.TrimSpace(string(content)), "\n"), func(line string) bool {
			return slices.Contains(today, line)
		})
		require.Empty(t, lost, "released programs send and expect these: keep them, and add fields and methods with new numbers and names")
	}
}
