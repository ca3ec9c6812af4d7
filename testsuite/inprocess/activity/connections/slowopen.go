package connections

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// OracleConnections requires that a connection opens soon after the network lets it.
const OracleConnections = "connections"

// obstacle makes connections take until a delay has passed.
type obstacle func(open dial.Func, delay time.Duration) dial.Func

var obstacles = map[string]obstacle{"slow-lookup": slowLookup, "slow-handshake": slowHandshake, "lost-packets": lostPackets}

func slowLookup(open dial.Func, delay time.Duration) dial.Func {
	return func(ctx context.Context, address string) (net.Conn, error) {
		if !sleep.For(ctx, delay) {
			return nil, ctx.Err()
		}
		return open(ctx, address)
	}
}

// slowHandshake connects at once, and holds back the first bytes.
func slowHandshake(open dial.Func, delay time.Duration) dial.Func {
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := open(ctx, address)
		if err != nil {
			return nil, err
		}
		return &lateConn{Conn: conn, dialing: ctx, opens: time.Now().Add(delay)}, nil
	}
}

type lateConn struct {
	net.Conn
	dialing context.Context
	opens   time.Time
}

// Write implements net.Conn.
func (c *lateConn) Write(b []byte) (int, error) {
	if wait := time.Until(c.opens); wait > 0 && !sleep.For(c.dialing, wait) {
		return 0, c.dialing.Err()
	}
	return c.Conn.Write(b)
}

// lostPackets is a partition. Attempts that begin during it never get a response.
func lostPackets(open dial.Func, delay time.Duration) dial.Func {
	healed := time.Now().Add(delay)
	return func(ctx context.Context, address string) (net.Conn, error) {
		if time.Now().Before(healed) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return open(ctx, address)
	}
}

// NewSlowOpening makes some connections of the nodes slow to open until healing. It then
// connects to each port of a node through each obstacle.
func NewSlowOpening(r *inprocess.Run) *inprocess.Activity {
	s := r.Stream("slow connections")
	if s.IntN(4) != 0 {
		return nil
	}
	delay := plan.Pick(s, 1500*time.Millisecond, 6*time.Second, 16*time.Second)
	slow := plan.Pick[obstacle](s, slowLookup, slowHandshake)
	var attacking atomic.Bool
	r.Cluster.Configure = append(r.Cluster.Configure, func(_ *inprocess.Node, cfg *server.Config) {
		open := cfg.Dial
		cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			if attacking.Load() && rand.IntN(20) == 0 {
				return slow(open, delay)(ctx, address)
			}
			return open(ctx, address)
		}
	})
	return &inprocess.Activity{
		Attack: func(ctx context.Context) {
			attacking.Store(true)
			<-ctx.Done()
			attacking.Store(false)
		},
		Finale: func(ctx context.Context) error {
			connectSlowly(ctx, r, plan.Pick(s, r.Cluster.Nodes...), delay)
			return nil
		},
	}
}

func connectSlowly(ctx context.Context, r *inprocess.Run, n *inprocess.Node, delay time.Duration) {
	credentials, err := r.Operator.Credentials()
	if err != nil {
		return
	}
	p := n.Process()
	var wg sync.WaitGroup
	check := func(name, address string, ping func(context.Context, string, dial.Func) error) {
		through := func(delay time.Duration) error {
			ctx, cancel := context.WithTimeout(ctx, delay+2*time.Second)
			defer cancel()
			return ping(ctx, address, credentials.Open(obstacles[name](r.Operator.Net.Dial, delay), 0, dial.DeadAfter))
		}
		if through(0) != nil {
			return // the node is down, or does not have this port
		}
		err := through(delay)
		if err == nil {
			r.Count("connections that were slow to open", 1)
		} else if through(0) == nil && p == n.Process() {
			n.Violate(OracleConnections, name, "is not reached at %s after %s of %v: %v", address, name, delay, err)
		}
	}
	for name := range obstacles {
		wg.Go(func() { check(name, n.Address(), pingGRPC) })
	}
	wg.Go(func() { check("slow-handshake", n.EtcdAddress(), pingGRPC) })
	wg.Go(func() { check("slow-handshake", n.RedisAddress(), pingRedis) })
	wg.Wait()
}

func pingGRPC(ctx context.Context, address string, open dial.Func) error {
	conn, err := dial.Node(address, open)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{}, grpc.WaitForReady(true))
	return err
}

func pingRedis(ctx context.Context, address string, open dial.Func) error {
	conn, err := open(ctx, address)
	if err != nil {
		return err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline) // it fails if the connection is closed
	if _, err = io.WriteString(conn, "PING\r\n"); err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	return err
}
