package badinput

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"regexp"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/mem"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/schedule"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/peer"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/kv/server"
)

const (
	// hang only ends a test in which the node does not serve any more.
	hang = 5 * time.Minute
	// abandonAfter is how long the test waits for the end of a generated call. The result of such a
	// call is not checked, so this does not affect the verdict.
	abandonAfter = 300 * time.Millisecond
)

// repetitions returns a lower count under the race detector, which makes copying large values
// many times slower.
func repetitions(full, withRace int) int {
	if race.Enabled {
		return withRace
	}
	return full
}

// seeds returns the range of seeds to run, and whether this is a long run.
func seeds(t *testing.T) (first, last uint64, long bool) {
	text := os.Getenv("HOLDFAST_BADINPUT_SEEDS")
	if text == "" && testsize.AtLeast(testsize.Long) {
		return 1, 10, true
	}
	first, last, err := schedule.ParseRange(cmp.Or(text, "1"))
	require.NoError(t, err, "HOLDFAST_BADINPUT_SEEDS")
	return first, last, text != ""
}

// No input makes a node panic, grow without bound, lose data or fail to restart.
func TestNoRequestTakesANodeDown(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the node inherits its listeners, which Windows does not support")
	}
	first, last, long := seeds(t)
	for seed := first; seed <= last; seed++ {
		play := func(name string, partitions int, tls bool, floods []flood) {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				t.Parallel()
				newRun(t, seed, partitions, tls).play(floods)
			})
		}
		play("sharded", 4, false, floods(long))
		play("secure", 4, true, unprivilegedFloods)
		play("unsharded", 0, false, nil)
	}
}

// run is one node and its clients.
type run struct {
	*node
	*generator
	// operator makes the calls whose results are checked. clients has a connection for each role.
	operator kvpb.KVClient
	clients  map[secure.Role]*grpc.ClientConn
	methods  []protoreflect.MethodDescriptor
	// etcdClients are like clients, for the port of the keyspace. revision is its last known one.
	etcdClients map[secure.Role]*grpc.ClientConn
	revision    int64
	// redisNames are the commands that the node says it has.
	redisNames []string
	bigValue   []byte
	// calls are the generated calls in progress, and slots bounds them.
	calls sync.WaitGroup
	slots chan struct{}
}

func newRun(t *testing.T, seed uint64, partitions int, tls bool) *run {
	r := &run{
		node: startNode(t, partitions, tls), generator: &generator{Rand: rand.New(rand.NewPCG(seed, uint64(partitions)))},
		clients: map[secure.Role]*grpc.ClientConn{}, slots: make(chan struct{}, 16), bigValue: bytes.Repeat([]byte("big "), 1<<18),
		etcdClients: map[secure.Role]*grpc.ClientConn{},
	}
	for role, name := range map[secure.Role]string{"": "", secure.Viewer: "screen", secure.User: "app", secure.Operator: "admin", secure.Node: "2"} {
		r.clients[role] = r.connect(role, name)
		r.etcdClients[role] = r.connectTo(r.Etcd, role, name)
	}
	r.operator = kvpb.NewKVClient(r.connect(secure.Operator, "test"))
	files := []protoreflect.FileDescriptor{
		kvpb.Code_OK.Descriptor().ParentFile(), storepb.Event_PUT.Descriptor().ParentFile(),
		healthpb.File_grpc_health_v1_health_proto, reflectionpb.File_grpc_reflection_v1_reflection_proto,
	}
	for _, file := range files {
		for i := range file.Services().Len() {
			for j := range file.Services().Get(i).Methods().Len() {
				r.methods = append(r.methods, file.Services().Get(i).Methods().Get(j))
			}
		}
	}
	r.preparePartitions()
	r.checkKeyspace()
	if !tls {
		table := r.exchange(r.Redis, []byte("*1\r\n$7\r\nCOMMAND\r\nQUIT\r\n"), hang)
		for _, match := range regexp.MustCompile(`\$\d+\r\n([a-z]+)\r\n:`).FindAllSubmatch(table, -1) {
			r.redisNames = append(r.redisNames, string(match[1]))
		}
		require.Contains(t, r.redisNames, "set", "%.200q", table)
		slices.Sort(r.redisNames)
	}
	// Valid calls of these would delete the values that must survive the run.
	r.redisNames = slices.DeleteFunc(r.redisNames, func(name string) bool { return name == "flushdb" || name == "flushall" })
	r.methods = slices.DeleteFunc(r.methods, func(m protoreflect.MethodDescriptor) bool { return m.Name() == "DeleteRange" })
	return r
}

func (r *run) connect(role secure.Role, name string) *grpc.ClientConn {
	return r.connectTo(r.GRPC, role, name)
}

func (r *run) connectTo(address string, role secure.Role, name string) *grpc.ClientConn {
	conn, err := dial.Node(address, r.opener(role, name), dial.KeepAlive(hang))
	require.NoError(r.t, err)
	r.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// preparePartitions finds keys for each partition, stores a large value and opens a session.
func (r *run) preparePartitions() {
	table := r.must(r.operator, &kvpb.Request{Kind: kvpb.RequestKind_TABLE}).Table
	for id := range max(1, uint64(table.Partitions)) {
		p := &partition{id: id + 1}
		for i := 0; len(p.keys) < 4; i++ {
			if key := fmt.Append(nil, "a/", i); table.Partitions == 0 || hashing.Partition(table.Seed, int(table.Partitions), key) == int(p.id) {
				p.keys = append(p.keys, key)
			}
		}
		p.big, p.keys = p.keys[0], p.keys[1:]
		r.must(r.operator, &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_PUT, Key: p.big, Value: r.bigValue}}})
		r.partitions = append(r.partitions, p)
	}
	if r.authority != nil {
		grant := &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_GRANT, Role: "user", Names: []string{"app"}, Prefixes: [][]byte{[]byte("a/")}, Read: true, Write: true}
		grant.Prefixes = append(grant.Prefixes, []byte("etcd/"+keyspaceName+"/a/"))
		r.until("the user has a grant", func(ctx context.Context) bool {
			resp, _ := kvpb.NewClusterClient(r.clients[secure.Operator]).Access(ctx, grant)
			return resp.GetCode() == kvpb.Code_OK
		})
	}
	for _, p := range r.partitions {
		resp := r.must(kvpb.NewKVClient(r.clients[secure.User]), &kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION, Partition: p.id})
		p.session, p.ticket = resp.Session, resp.Ticket
	}
}

func (r *run) play(floods []flood) {
	for _, f := range floods {
		ctx, cancel := context.WithTimeout(r.running, hang)
		f.send(ctx, r)
		r.checkServes("the flood of " + f.name)
		cancel()
	}
	for step := range repetitions(780, 390) {
		r.checkRuns(fmt.Sprint("step ", step))
		r.step()
	}
	r.calls.Wait()
	r.checkServes("the generated requests")
	r.kill()
	r.start()
	r.checkServes("the restart")
}

// step starts one generated call.
func (r *run) step() {
	var call func()
	switch n := r.IntN(26); {
	case n >= 20:
		call = r.etcdCall()
	case n < 3 && len(r.redisNames) > 0:
		data := r.redisCommands(r.redisNames)
		call = func() { r.exchange(r.Redis, append(data, "QUIT\r\n"...), abandonAfter) }
	case n == 3:
		address, data := pick(r.generator, r.HTTP, r.HTTP, r.GRPC, r.Redis, r.Etcd), r.httpRequest()
		call = func() { r.exchange(address, data, abandonAfter) }
	default:
		call = r.rpc()
	}
	r.slots <- struct{}{}
	r.calls.Go(func() {
		defer func() { <-r.slots }()
		call()
	})
}

// rpc draws a call of any method. Half of them are of the methods that take a Request.
func (r *run) rpc() func() {
	method := pick(r.generator, r.methods...)
	if r.IntN(2) == 0 {
		method = r.methods[0].Parent().(protoreflect.ServiceDescriptor).Methods().ByName(pick[protoreflect.Name](r.generator, "Do", "Stream"))
	}
	input, err := protoregistry.GlobalTypes.FindMessageByName(method.Input().FullName())
	require.NoError(r.t, err)
	var messages [][]byte
	if method.Name() == "Connect" && r.IntN(4) > 0 {
		hello := &kvpb.Hello{Protocol: peer.Protocol, Cluster: server.ClusterID(clusterName), From: 2, To: 1}
		r.mutate(hello, r.IntN(3))
		messages = append(messages, encode(&kvpb.PeerFrame{Hello: hello}))
	}
	for count := pick(r.generator, 1, 1, 1, 1, 1, 1, 0, 3); count > 0; count-- {
		messages = append(messages, r.message(input.New().Interface()))
	}
	conn := r.clients[pick(r.generator, secure.Operator, secure.Operator, secure.User, secure.User, secure.Viewer, secure.Node, "")]
	return func() {
		ctx, cancel := context.WithTimeout(r.running, abandonAfter)
		defer cancel()
		drain(send(ctx, conn, fmt.Sprintf("/%s/%s", method.Parent().FullName(), method.Name()), messages...))
	}
}

// rawCodec sends bytes as they are, and discards what it receives.
type rawCodec struct{}

func (rawCodec) Name() string { return "proto" }

func (rawCodec) Marshal(v any) (mem.BufferSlice, error) {
	return mem.BufferSlice{mem.SliceBuffer(v.([]byte))}, nil
}

func (rawCodec) Unmarshal(mem.BufferSlice, any) error { return nil }

func encode(m interface{ MarshalVT() ([]byte, error) }) []byte {
	data, err := m.MarshalVT()
	if err != nil {
		panic(err)
	}
	return data
}

// send makes a call with any number of messages, until the node rejects one. The stream is nil if
// the call did not begin.
func send(ctx context.Context, conn *grpc.ClientConn, method string, messages ...[]byte) grpc.ClientStream {
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method, grpc.ForceCodecV2(rawCodec{}), grpc.WaitForReady(true))
	if err != nil {
		return nil
	}
	for _, message := range messages {
		if stream.SendMsg(message) != nil {
			break
		}
	}
	_ = stream.CloseSend() // it returns nil
	return stream
}

func drain(stream grpc.ClientStream) {
	for stream != nil && stream.RecvMsg(nil) == nil {
	}
}

// exchange sends bytes to a port of the node, and returns what comes back.
func (r *run) exchange(address string, data []byte, timeout time.Duration) []byte {
	conn, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return nil
	}
	defer conn.Close()
	defer context.AfterFunc(r.running, func() { _ = conn.Close() })()
	_ = conn.SetDeadline(time.Now().Add(timeout))
	_, _ = conn.Write(data) // the node may close the connection at any time
	reply, _ := io.ReadAll(conn)
	return reply
}

func (r *run) checkRuns(when string) {
	if r.running.Err() != nil {
		r.t.Fatalf("the node has ended at %s:\n%.6000s", when, r.log.String())
	}
}

// until repeats an attempt until it succeeds.
func (r *run) until(what string, attempt func(context.Context) bool) {
	ctx, cancel := context.WithTimeout(r.running, hang)
	defer cancel()
	for !attempt(ctx) {
		r.checkRuns("waiting until " + what)
		require.NoError(r.t, ctx.Err(), what)
		time.Sleep(10 * time.Millisecond)
	}
}

// must repeats an idempotent request until it succeeds.
func (r *run) must(client kvpb.KVClient, req *kvpb.Request) (resp *kvpb.Response) {
	r.until(fmt.Sprintf("a %v request succeeds", req.Kind), func(ctx context.Context) bool {
		resp, _ = client.Do(ctx, req)
		return resp.GetCode() == kvpb.Code_OK
	})
	return resp
}

// checkServes checks that each partition accepts a write and has kept its large value.
func (r *run) checkServes(after string) {
	r.t.Log("checking the node after", after)
	r.checkKeyspace()
	for _, p := range r.partitions {
		resp := r.must(r.operator, &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Ops: []*kvpb.Op{
			{Kind: kvpb.OpKind_PUT, Key: p.keys[0], Value: []byte("1")}, {Kind: kvpb.OpKind_GET, Key: p.big},
		}})
		require.True(r.t, bytes.Equal(r.bigValue, resp.Results[1].Value), "the value of %s has changed", p.big)
	}
}
