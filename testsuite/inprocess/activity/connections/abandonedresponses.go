package connections

import (
	"bytes"
	"context"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// NewAbandonedCalls lets clients abandon their calls, and requires that the nodes then hold no
// memory for them.
func NewAbandonedCalls(r *inprocess.Run) *inprocess.Activity {
	if r.Plan.Has(plan.HangDisk) { // its requests stay in flight
		return nil
	}
	return &inprocess.Activity{Finale: func(ctx context.Context) error {
		if s := r.Stream("leaks"); s.IntN(2) == 0 {
			abandonResponses(ctx, r, s)
		}
		h := inprocess.NewProber(r)
		ctx = context.WithoutCancel(ctx) // its deadline may be earlier than leakBound
		if s := r.Stream("abandoned calls"); s.IntN(2) == 0 {
			abandonCalls(ctx, r, s, func(n *inprocess.Node) { inprocess.AwaitRelease(ctx, h, n) })
		}
		r.Cluster.Each(func(n *inprocess.Node) { inprocess.AwaitRelease(ctx, h, n) })
		return nil
	}}
}

// abandonResponses lets a client ask for more data than a connection buffers, over gRPC and Redis,
// and vanish without reading it. It gives up at any error, since other checks cover those.
func abandonResponses(ctx context.Context, r *inprocess.Run, s *rand.Rand) {
	const key, reads, valueBytes = "abandoned", 256, 2 << 10
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	machine := r.Cluster.NewClient(secure.Operator, "abandoning")
	c, err := machine.DialUnlimited(ctx)
	if err != nil {
		return
	}
	defer c.Close()
	put, err := c.Put(ctx, []byte(key), make([]byte, valueBytes))
	if err != nil {
		return
	}
	n := r.Cluster.Node(int(put.Node))
	conn, err := machine.DialGRPC(n)
	if err != nil {
		return
	}
	defer conn.Close()
	redis, err := machine.Dial(ctx, n.RedisAddress())
	if err != nil {
		return
	}
	defer redis.Close()
	stream, err := kvpb.NewKVClient(conn).Stream(ctx)
	if err != nil {
		return
	}
	batch := new(kvpb.RequestBatch)
	for id := range uint64(reads) {
		batch.Requests = append(batch.Requests, &kvpb.Request{
			Id: id + 1, Kind: kvpb.RequestKind_READ, Partition: put.Partition, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: []byte(key)}},
		})
	}
	if _, err = redis.Write(bytes.Repeat([]byte("GET "+key+"\r\n"), reads)); err != nil || stream.Send(batch) != nil {
		return
	}
	sleep.For(ctx, inprocess.CalmLink.Delay/2) // the requests are on their way, and no response is
	machine.Net.SetPaused(true)
	sleep.For(ctx, plan.Between(s, time.Millisecond, 100*time.Millisecond))
	plan.Pick(s, machine.Net.Kill, machine.Net.Kill, machine.Net.PowerOff)()
	r.Count("clients that abandoned their responses", 1)
}
