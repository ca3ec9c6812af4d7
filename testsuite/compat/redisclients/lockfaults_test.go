package redisclients

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bsm/redislock"
	"github.com/go-redsync/redsync/v4"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/template"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// errNotHeld is a library's definite response that another token, or none, holds the lock.
var errNotHeld = errors.New("the lock is not held by this token")

// heldLock is a lock that a library has acquired.
type heldLock struct{ extend, release func(context.Context) error }

// lockLibrary tries once to acquire a lock with a token. It returns errNotHeld if it is taken.
type lockLibrary func(ctx context.Context, c *redis.Client, key, token string) (*heldLock, error)

// notHeld reports whether an error of redsync means errNotHeld.
func notHeld(err error) bool {
	return errors.As(err, new(*redsync.ErrTaken)) || errors.Is(err, redsync.ErrLockAlreadyExpired)
}

func withRedsync(ctx context.Context, c *redis.Client, key, token string) (*heldLock, error) {
	translate := func(_ bool, err error) error {
		if notHeld(err) {
			return errNotHeld
		}
		return err
	}
	m := newMutex(c, key, redsync.WithGenValueFunc(func() (string, error) { return token, nil }))
	return &heldLock{
		extend:  func(ctx context.Context) error { return translate(m.ExtendContext(ctx)) },
		release: func(ctx context.Context) error { return translate(m.UnlockContext(ctx)) },
	}, translate(false, m.TryLockContext(ctx))
}

func withRedislock(ctx context.Context, c *redis.Client, key, token string) (*heldLock, error) {
	translate := func(err error) error {
		if errors.Is(err, redislock.ErrNotObtained) || errors.Is(err, redislock.ErrLockNotHeld) {
			return errNotHeld
		}
		return err
	}
	lock, err := redislock.Obtain(ctx, c, key, lockTTL, &redislock.Options{Token: token})
	return &heldLock{
		extend:  func(ctx context.Context) error { return translate(lock.Refresh(ctx, lockTTL, nil)) },
		release: func(ctx context.Context) error { return translate(lock.Release(ctx)) },
	}, translate(err)
}

// lockDriver lets clients of both libraries compete for the same locks.
//
// A lock that expires while its holder is stalled has two holders, by no fault of the server. The
// locks therefore outlive the test. In place of expiry, any client releases a lock whose token has
// been abandoned: its acquire failed or its release returned, so its owner will not use it again.
type lockDriver struct {
	// abandoned and released are sets of tokens. The server has acknowledged the release of the
	// tokens in released.
	abandoned, released sync.Map
	// acquired counts the locks that redsync and redislock have acquired, without probes.
	acquired [2]atomic.Int64
	// lost counts the locks that the server no longer knew when their holders released them.
	lost atomic.Int64
	// revived counts the locks that were held again after their release.
	revived atomic.Int64
}

// Open implements driver.Driver.
func (d *lockDriver) Open(_ context.Context, env driver.Env) (driver.Client, error) {
	return &lockClient{lockDriver: d, library: env.Client % 2, redis: redis.NewClient(&redis.Options{
		Addr: env.Node.Addresses["redis"], MaxRetries: -1, DialerRetries: 1, ContextTimeoutEnabled: true,
		Dialer: func(ctx context.Context, _, address string) (net.Conn, error) { return env.Dial(ctx, address) },
	})}, nil
}

type lockClient struct {
	*lockDriver
	library int
	redis   *redis.Client
	// token is the token of the last acquire. held is nil unless that acquire succeeded.
	token string
	held  *heldLock
}

// Close implements driver.Client.
func (c *lockClient) Close() error { return c.redis.Close() }

// Do implements driver.Client.
func (c *lockClient) Do(ctx context.Context, op driver.Op) (driver.Result, error) {
	if op.Kind == driver.Release {
		return driver.Result{}, c.release(ctx, op.Key)
	}
	c.token, c.held = rand.Text(), nil
	held, err := []lockLibrary{withRedsync, withRedislock}[c.library](ctx, c.redis, op.Key, c.token)
	switch {
	case err == nil:
		c.held = held
		if !strings.HasPrefix(op.Key, "probe") {
			c.acquired[c.library].Add(1)
		}
		return driver.Result{Applied: true}, nil
	case errors.Is(err, errNotHeld):
		_ = c.releaseAbandoned(ctx, op.Key) // the next attempt tries again
		return driver.Result{}, nil
	}
	c.abandoned.Store(c.token, true)
	return driver.Result{}, err
}

// release first extends the lock, and repeats that until the server responds. A lock that is held
// when a fault begins is thus checked after the fault.
func (c *lockClient) release(ctx context.Context, key string) error {
	if c.held == nil {
		return c.releaseAbandoned(ctx, key)
	}
	err := c.held.extend(ctx)
	for err != nil && !errors.Is(err, errNotHeld) && ctx.Err() == nil {
		time.Sleep(retryDelay)
		err = c.held.extend(ctx)
	}
	if err == nil {
		err = c.held.release(ctx)
	}
	c.held = nil
	if err == nil {
		c.released.Store(c.token, true)
	}
	c.abandoned.Store(c.token, true)
	if errors.Is(err, errNotHeld) {
		c.lost.Add(1)
	}
	return err
}

func (c *lockClient) releaseAbandoned(ctx context.Context, key string) error {
	token, err := c.redis.Get(ctx, key).Result()
	if _, abandoned := c.abandoned.Load(token); abandoned {
		_, released := c.released.Load(token)
		var deleted bool
		if deleted, err = newMutex(c.redis, key, redsync.WithValue(token)).UnlockContext(ctx); deleted && released {
			c.revived.Add(1)
		}
	}
	if errors.Is(err, redis.Nil) || notHeld(err) {
		return nil
	}
	return err
}

// buildHoldfast returns the path of the program, built with the dependencies of the main module.
// Unlike `go build`, `go run` keeps the executable in the build cache, where other tests left it.
func buildHoldfast(t *testing.T) string {
	program := filepath.Join(t.TempDir(), "holdfast")
	out, err := exec.CommandContext(t.Context(), "go", "run", "-C", "../../..", "-buildvcs=false", "-exec", "cp", "./cmd/holdfast", program).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}

func lockAttack(t *testing.T) attack.Test {
	test := attack.Test{
		Name: "redis-locks", Nodes: 3, Ports: []string{"redis", "peer"},
		Workload: workload.Options{Name: "lock", Keys: 3, Hold: 50 * time.Millisecond},
		Faults: []attack.Fault{
			{Kind: "partition", For: 2 * time.Second},
			{Kind: "kill", For: 500 * time.Millisecond},
			{Kind: "power-loss", For: 200 * time.Millisecond},
		},
		For: 9 * time.Second, Rate: 150, Timeout: 5 * time.Second, Ready: hang,
		Log: func(line string) { t.Log(line) },
	}
	if long() {
		test.Faults = []attack.Fault{{Kind: "partition"}, {Kind: "kill"}, {Kind: "power-loss"}, {Kind: "pause"}, {Kind: "delay"}, {Kind: "pause-client"}}
		test.For = 5 * time.Minute
	}
	if *control {
		test.Nodes, test.Ports, test.Faults = 1, test.Ports[:1], test.Faults[1:3]
		test.Start = []string{template.Quote(redisTool(t, "redis-server")) + " --bind 127.0.0.1 --port {redis.port} --appendonly yes --appendfsync always"}
		return test
	}
	test.Start = []string{template.Quote(buildHoldfast(t)) +
		` server --id {id} --peers {each "{id}={peer}"} --data {dir}/data --new --partitions 4 --redis-listen {redis}`}
	return test
}

// RCLI-8: real processes, checked by the lock workload of package attack. A pass requires that each
// fault had an effect, and that every client can acquire the lock afterwards.
func TestLocksOfLibrariesSurviveFaults(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("partitions and power losses need Linux")
	}
	t.Parallel()
	const enough = 10 // acquisitions by each library
	test := lockAttack(t)
	var err error
	test.Dir, err = os.MkdirTemp("", "redis-locks-")
	require.NoError(t, err)
	defer func() {
		if !t.Failed() {
			_ = os.RemoveAll(test.Dir)
		}
	}()
	// On a busy machine a run may test too little. It is then repeated for longer.
	for attempt := 1; ; attempt++ {
		d := &lockDriver{}
		test.Client = d
		res, err := attack.Execute(t.Context(), test)
		if errors.Is(err, attack.ErrUnavailable) {
			t.Skip(err)
		}
		require.NoError(t, err)
		byRedsync, byRedislock := d.acquired[0].Load(), d.acquired[1].Load()
		summary := fmt.Sprintf("%s with seed %d: redsync acquired %d locks and redislock %d, %d operations had errors; see %s\n%s",
			res.Headline(), res.Seed, byRedsync, byRedislock, res.Failed+res.Unknown, res.Dir, strings.Join(res.Details(), "\n"))
		t.Log(summary)
		require.Contains(t, []verdict.Outcome{verdict.Pass, verdict.Vacuous}, res.Verdict.Outcome, summary)
		require.Zero(t, d.lost.Load(), "locks that were lost while they were held")
		require.Zero(t, d.revived.Load(), "locks that came back after their release")
		if res.Verdict.Outcome == verdict.Pass && min(byRedsync, byRedislock) >= enough && res.Failed+res.Unknown > 0 {
			return
		}
		require.Less(t, attempt, 4, "no run tested enough")
		test.For *= 2
	}
}
