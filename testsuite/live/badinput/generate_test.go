package badinput

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// partition is what the generator knows about a partition, so that many requests pass the checks
// and reach the state machine.
type partition struct {
	id, session, ticket, seq uint64
	// The generator writes keys. It only reads big, which has a value of 1 MiB.
	keys [][]byte
	big  []byte
}

// generator draws input. It takes messages, fields and enum values from the descriptors, so it
// covers new ones without a change.
type generator struct {
	*rand.Rand
	partitions []*partition
	// depth counts the messages that are being filled.
	depth int
}

func pick[T any](g *generator, from ...T) T { return from[g.IntN(len(from))] }

func (g *generator) number() uint64 {
	switch g.IntN(4) {
	case 0:
		return uint64(1)<<pick(g, 7, 10, 16, 31, 32, 53, 62, 63) + uint64(g.IntN(3)) - 1
	case 1:
		return pick[uint64](g, math.MaxUint64, math.MaxUint64-1, math.MaxInt64/1_000_000, math.MaxInt64/1_000_000+1, g.Uint64())
	}
	return g.Uint64N(6)
}

// zeros backs the largest values, which nothing modifies.
var zeros = make([]byte, 1<<20+1)

func (g *generator) bytes() []byte {
	switch g.IntN(40) {
	case 0:
		return slices.Clip(zeros[:1<<20+g.IntN(2)])
	case 1, 2, 3:
		return bytes.Repeat([]byte{pick[byte](g, 0, 0xff, 'a')}, 4<<10+g.IntN(3)-1)
	case 4, 5, 6, 7, 8, 9:
		return g.noise(g.IntN(64))
	case 10, 11, 12, 13, 14, 15, 16, 17, 18, 19:
		return pick(g, pick(g, g.partitions...).keys...)
	}
	return []byte(pick(g, "", "0", "-1", "9223372036854775807", "-9223372036854775808", "1e999", "a/", "{", "{}", "user", "viewer", "app", "%s", "\r\n"))
}

func (g *generator) noise(size int) []byte {
	noise := make([]byte, size)
	for i := range noise {
		noise[i] = byte(g.Uint32())
	}
	return noise
}

func (g *generator) enum(e protoreflect.EnumDescriptor) protoreflect.EnumNumber {
	if g.IntN(20) == 0 {
		return protoreflect.EnumNumber(pick(g, 0, g.number()))
	}
	return e.Values().Get(1 + g.IntN(e.Values().Len()-1)).Number()
}

// value draws one value of a field, whose zero value is given.
func (g *generator) value(f protoreflect.FieldDescriptor, zero protoreflect.Value) protoreflect.Value {
	var v any
	switch zero.Interface().(type) {
	case protoreflect.Message:
		g.fill(zero.Message())
		return zero
	case protoreflect.EnumNumber:
		v = g.enum(f.Enum())
	case bool:
		v = true
	case string:
		v = strings.ToValidUTF8(string(g.bytes()), "?")
	case []byte:
		v = g.bytes()
	case uint32:
		v = uint32(g.number())
	case int32:
		v = int32(g.number())
	case uint64:
		v = g.number()
	case int64:
		v = int64(g.number())
	default:
		panic("no values for " + f.FullName())
	}
	return protoreflect.ValueOf(v)
}

func (g *generator) set(m protoreflect.Message, f protoreflect.FieldDescriptor) {
	if !f.IsList() {
		m.Set(f, g.value(f, m.NewField(f)))
		return
	}
	list := m.Mutable(f).List()
	for range 1 + g.IntN(3) {
		list.Append(g.value(f, list.NewElement()))
	}
	if last := list.Get(list.Len() - 1); g.IntN(8) == 0 && proto.Size(m.Interface()) < 4<<10 {
		for n := pick(g, 128, 129, 256, 257, 1024, 1025); list.Len() < n; {
			list.Append(last)
		}
	}
}

func (g *generator) fill(m protoreflect.Message) {
	const maxDepth = 6 // Transactions of etcd's API nest without an end.
	if g.depth == maxDepth {
		return
	}
	g.depth++
	defer func() { g.depth-- }()
	for i := range m.Descriptor().Fields().Len() {
		if g.IntN(2) == 0 {
			g.set(m, m.Descriptor().Fields().Get(i))
		}
	}
}

// mutate changes or clears a few fields of a plausible message.
func (g *generator) mutate(message proto.Message, times int) {
	m := message.ProtoReflect()
	for range times {
		f := m.Descriptor().Fields().Get(g.IntN(m.Descriptor().Fields().Len()))
		if m.Has(f) && g.IntN(3) == 0 {
			m.Clear(f)
		} else {
			g.set(m, f)
		}
	}
}

func (g *generator) op(p *partition, kind kvpb.OpKind) *kvpb.Op {
	op := &kvpb.Op{Kind: kind, Key: pick(g, p.keys...), Value: g.bytes(), Delta: int64(g.number()), Version: 1 + g.number()}
	if slices.Contains([]kvpb.OpKind{kvpb.OpKind_LEASED_PUT, kvpb.OpKind_LEASE, kvpb.OpKind_KEEP_LEASE, kvpb.OpKind_END_LEASE}, kind) {
		op.Lease = 1<<63 + g.Uint64N(4)
	}
	if kind == kvpb.OpKind_LEASED_PUT && g.IntN(2) == 0 {
		op.Lease = 0
	}
	if kind == kvpb.OpKind_LEASE || kind == kvpb.OpKind_EXPIRE || kind == kvpb.OpKind_LEASED_PUT && op.Lease == 0 {
		op.TtlMs = pick(g, 1, 50, 1<<32, g.number())
	}
	if kind != kvpb.OpKind_GET && g.IntN(4) == 0 {
		op.Cond, op.CondVersion, op.CondValue = kvpb.Condition(g.enum(op.Cond.Descriptor())), g.number(), g.bytes()
	}
	g.mutate(op, pick(g, 0, 0, 0, 0, 0, 0, 0, 1))
	return op
}

// request draws a request that is valid or nearly so. Many reuse a sequence number of their session
// with other operations.
func (g *generator) request() *kvpb.Request {
	p := pick(g, g.partitions...)
	req := &kvpb.Request{Id: g.number(), Partition: p.id, Snapshot: pick[uint64](g, 0, 1, 2)}
	req.Kind = pick(g, kvpb.RequestKind_WRITE, kvpb.RequestKind_TXN, kvpb.RequestKind(g.enum(req.Kind.Descriptor())), kvpb.RequestKind(g.enum(req.Kind.Descriptor())))
	if req.Kind == kvpb.RequestKind_TXN || g.IntN(4) > 0 {
		p.seq += g.Uint64N(2)
		req.Session, req.Ticket, req.Seq = p.session, p.ticket, max(p.seq, 3)-g.Uint64N(3)
		req.Acked = max(p.seq, 50) - 50
	}
	if strings.HasPrefix(req.Kind.String(), "RESTORE") {
		req.Restore, req.RestoreBase, req.Session, req.Seq = 1+g.Uint64N(2), g.number(), 0, 0
	}
	for range pick(g, 1, 1, 2, 3, 6) {
		kind, of := kvpb.OpKind(g.enum(kvpb.OpKind_PUT.Descriptor())), p
		switch req.Kind {
		case kvpb.RequestKind_READ:
			kind = kvpb.OpKind_GET
		case kvpb.RequestKind_TXN:
			of = pick(g, p, p, pick(g, g.partitions...))
		case kvpb.RequestKind_RESTORE_PUT:
			kind = pick(g, kvpb.OpKind_PUT, kind)
		}
		req.Ops = append(req.Ops, g.op(of, kind))
	}
	g.mutate(req, pick(g, 0, 0, 0, 1, 2, 8))
	g.spareSessions(req)
	for _, op := range req.Ops {
		if op.GetKind() == kvpb.OpKind_DELETE_RANGE { // A wider range may have the values that must survive.
			op.RangeEnd = append(op.Key[:len(op.Key):len(op.Key)], 0)
		}
	}
	return req
}

// spareSessions keeps a request from making a shared session useless for the rest of the run. Other
// sessions, which generated requests have opened, are not spared.
func (g *generator) spareSessions(req *kvpb.Request) {
	for _, p := range g.partitions {
		if req.Session != p.session || req.Partition != p.id {
			continue
		}
		req.Acked = min(req.Acked, p.seq)
		if req.Kind == kvpb.RequestKind_CLOSE_SESSION {
			req.Session += 1 + g.Uint64N(100)
		}
	}
}

// message fills a message of any type, and returns its encoding, which is sometimes damaged.
func (g *generator) message(m proto.Message) []byte {
	switch m := m.(type) {
	case *kvpb.Request:
		proto.Merge(m, g.request())
	case *kvpb.RequestBatch:
		for range pick(g, 0, 1, 5, 20) {
			m.Requests = append(m.Requests, g.request())
		}
	default:
		g.fill(m.ProtoReflect())
	}
	data, err := proto.Marshal(m)
	if err != nil {
		panic(err)
	}
	if g.IntN(6) == 0 {
		return g.damage(data)
	}
	return data
}

func (g *generator) damage(data []byte) []byte {
	at := g.IntN(len(data) + 1)
	switch g.IntN(6) {
	case 0:
		return data[:at]
	case 1:
		return slices.Insert(data, at, g.noise(1+g.IntN(12))...)
	case 2:
		return append(data, data...)
	case 3: // a field with any number and type, and any length or value
		return protowire.AppendVarint(protowire.AppendVarint(data, g.number()<<3|g.Uint64N(8)), g.number())
	case 4: // deeply nested groups
		return append(data, bytes.Repeat(protowire.AppendTag(nil, 1000, protowire.StartGroupType), 100_000)...)
	}
	return g.noise(g.IntN(100))
}

// redisCommands draws a pipeline of commands with some of the names.
func (g *generator) redisCommands(names []string) (data []byte) {
	for range 1 + g.IntN(30) {
		args := [][]byte{[]byte(pick(g, names...))}
		for i := range pick(g, 0, 1, 1, 2, 2, 2, 3, 4, 5) {
			option := []byte(pick(g, "EX", "PX", "EXAT", "PXAT", "NX", "XX", "GT", "GET", "KEEPTTL", "MATCH", "COUNT", "*", "[a-", "3"))
			arg := pick(g, g.bytes(), option, fmt.Append(nil, int64(g.number())))
			if i == 0 && g.IntN(3) > 0 {
				arg = pick(g, pick(g, g.partitions...).keys...)
			}
			args = append(args, arg)
		}
		data = fmt.Appendf(data, "*%d\r\n", len(args))
		for _, arg := range args {
			data = fmt.Appendf(data, "$%d\r\n%s\r\n", len(arg), arg)
		}
	}
	switch g.IntN(6) {
	case 0:
		return g.damage(data)
	case 1:
		return fmt.Appendf(data, "*%d\r\n$%d\r\n", int64(g.number()), int64(g.number()))
	case 2:
		return fmt.Appendf(nil, "*1\r\n$5\r\nMULTI\r\n%s*1\r\n$4\r\nEXEC\r\n", data)
	}
	return data
}

func (g *generator) httpRequest() []byte {
	data := fmt.Appendf(nil, "%s %s?%s HTTP/1.1\r\nHost: localhost\r\nAccept: %s\r\nContent-Length: %d\r\n\r\n",
		pick(g, "GET", "GET", "HEAD", "POST", "PRI"), pick(g, "/metrics", "/livez", "/readyz", "/", "/debug/pprof/none", "/../%zz"), g.bytes(), g.bytes(), g.number())
	if g.IntN(4) == 0 {
		return g.damage(data)
	}
	return data
}
