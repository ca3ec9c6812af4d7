package inprocess_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
)

// loadedFrontEnd is a client that reads and writes, and holds a lease on the same connection.
type loadedFrontEnd struct {
	put func(ctx context.Context, key, value []byte) error
	get func(ctx context.Context, key []byte) error
	// checkLease returns an error if the lease has been lost.
	checkLease func() error
	// shedsItself is set if the client fails the calls that it could not send in time.
	shedsItself bool
}

// frontEndDialer returns a client of a node, which is closed when ctx ends.
type frontEndDialer func(ctx context.Context, from *inprocess.Client, n *inprocess.Node) (*loadedFrontEnd, error)

var loadedFrontEnds = map[string]frontEndDialer{"Go": loadedGoClient, "Store": loadedStore, "Redis": loadedRedis, "etcd": loadedEtcd}

const loadedLeaseTTL = 5 * time.Second

// keepRenewing renews a lease until that fails or ctx ends, and returns its checkLease.
func keepRenewing(ctx context.Context, renew func() error) func() error {
	ctx, lose := context.WithCancelCause(ctx)
	go func() {
		for sleep.For(ctx, loadedLeaseTTL/3) {
			if err := renew(); err != nil {
				lose(fmt.Errorf("renewing the lease: %w", err))
			}
		}
	}()
	return func() error { return context.Cause(ctx) }
}

func loadedGoClient(ctx context.Context, from *inprocess.Client, _ *inprocess.Node) (*loadedFrontEnd, error) {
	c, err := client.Dial(ctx, from.Config())
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = c.Close() })
	lock, err := c.Lock(ctx, fmt.Sprint("load ", time.Now().UnixNano()), client.LockOptions{TTL: loadedLeaseTTL})
	return &loadedFrontEnd{
		put: func(ctx context.Context, key, value []byte) error {
			_, err := c.Put(ctx, key, value)
			return err
		},
		get: func(ctx context.Context, key []byte) error {
			_, err := c.Get(ctx, key)
			return err
		},
		checkLease:  lock.Err,
		shedsItself: true,
	}, err
}

func loadedStore(ctx context.Context, from *inprocess.Client, n *inprocess.Node) (*loadedFrontEnd, error) {
	conn, err := from.DialGRPC(n)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	store := storepb.NewStoreClient(conn)
	granted, err := store.GrantLease(ctx, &storepb.GrantLeaseRequest{TtlMs: uint64(loadedLeaseTTL.Milliseconds())})
	if err != nil {
		return nil, err
	}
	return &loadedFrontEnd{
		put: func(ctx context.Context, key, value []byte) error {
			_, err := store.Put(ctx, &storepb.PutRequest{Key: key, Value: value})
			return err
		},
		get: func(ctx context.Context, key []byte) error {
			_, err := store.Get(ctx, &storepb.GetRequest{Key: key})
			return err
		},
		checkLease: keepRenewing(ctx, func() error {
			_, err := store.KeepAlive(ctx, &storepb.KeepAliveRequest{Lease: granted.Lease})
			return err
		}),
	}, nil
}

const loadedKeyspace = "load"

func loadedKeyspaceAddress(n *inprocess.Node) string {
	return netip.AddrPortFrom(n.IP, inprocess.EtcdPort-1).String()
}

func loadedEtcd(ctx context.Context, from *inprocess.Client, n *inprocess.Node) (*loadedFrontEnd, error) {
	c, err := etcdtest.Dial(loadedKeyspaceAddress(n), from.Dial)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, c.Close)
	grant := &etcdpb.LeaseGrantRequest{ID: 1, TTL: int64(loadedLeaseTTL / time.Second)}
	if err := c.Call(ctx, etcdtest.Grant, grant, &etcdpb.LeaseResponse{}); err != nil {
		return nil, err
	}
	return &loadedFrontEnd{
		put: func(ctx context.Context, key, value []byte) error {
			return c.Call(ctx, etcdtest.Put, &etcdpb.PutRequest{Key: key, Value: value}, &etcdpb.PutResponse{})
		},
		get: func(ctx context.Context, key []byte) error {
			return c.Call(ctx, etcdtest.Range, &etcdpb.RangeRequest{Key: key}, &etcdpb.RangeResponse{})
		},
		checkLease: keepRenewing(ctx, func() error {
			resp := &etcdpb.LeaseResponse{}
			err := c.Call(ctx, etcdtest.KeepAlive, &etcdpb.LeaseRequest{ID: grant.ID}, resp)
			if err == nil && resp.TTL <= 0 {
				return errors.New("it has expired")
			}
			return err
		}),
	}, nil
}

// loadedRedis has a pool of connections with one command each, and no lease.
func loadedRedis(open context.Context, from *inprocess.Client, n *inprocess.Node) (*loadedFrontEnd, error) {
	idle := make(chan net.Conn, 1<<14)
	do := func(ctx context.Context, command []byte, wantPrefix string) (err error) {
		var conn net.Conn
		select {
		case conn = <-idle:
		default:
			conn, err = from.Dial(ctx, n.RedisAddress())
			if err != nil {
				return err
			}
			context.AfterFunc(open, func() { _ = conn.Close() })
		}
		deadline, _ := ctx.Deadline()
		_ = conn.SetDeadline(deadline)
		_, _ = conn.Write(command) // if this fails, so does the read
		lines := bufio.NewReader(conn)
		reply, err := lines.ReadString('\n')
		if err == nil && reply[0] == '$' {
			_, err = lines.ReadString('\n') // the values have no line breaks
		}
		if err != nil {
			return errors.Join(err, conn.Close())
		}
		idle <- conn
		if !strings.HasPrefix(reply, wantPrefix) {
			return errors.New(reply)
		}
		return nil
	}
	return &loadedFrontEnd{
		put: func(ctx context.Context, key, value []byte) error {
			return do(ctx, fmt.Appendf(nil, "*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(key), key, len(value), value), "+OK\r\n")
		},
		get: func(ctx context.Context, key []byte) error {
			return do(ctx, fmt.Appendf(nil, "*2\r\n$3\r\nGET\r\n$%d\r\n%s\r\n", len(key), key), "$")
		},
		checkLease: func() error { return nil },
	}, nil
}
