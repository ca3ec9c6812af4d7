package locks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/supervise"
	"github.com/holdfastdb/holdfast/kv/client"
)

// holder acquires, holds and releases the lock of `holdfast lock` or `holdfast elect`.
type holder struct {
	streams *style.Streams
	cluster *connect.Options
	options *lockOptions
	name    string
	// signals receives the signals that ask this process to end, until the lock has been released.
	signals chan os.Signal
	lock    *client.Lock
}

// holding calls do while this process holds a lock.
func (s *commands) holding(ctx context.Context, conn *connect.Options, name string, o *lockOptions, do func(*holder) error) error {
	cl, err := conn.Dial(ctx)
	if err != nil {
		return err
	}
	defer cl.Close()
	if o.value == "" {
		o.value, _ = os.Hostname()
	}
	h := &holder{streams: s.streams, cluster: conn, options: o, name: name, signals: make(chan os.Signal, 8)}
	signal.Notify(h.signals, supervise.StopSignals()...)
	defer signal.Stop(h.signals)
	if err := h.acquire(ctx, cl); err != nil {
		return err
	}
	defer h.release()
	return do(h)
}

// acquire waits for the lock.
func (h *holder) acquire(ctx context.Context, cl *client.Client) error {
	ctx, stop := signal.NotifyContext(ctx, supervise.StopSignals()...)
	defer stop()
	take, limit := cl.Lock, h.options.wait
	if h.options.noWait {
		take, limit = cl.TryLock, h.cluster.Timeout
	}
	if limit > 0 {
		ctx, stop = context.WithTimeout(ctx, limit)
		defer stop()
	}
	var warned time.Time
	o := client.LockOptions{TTL: h.options.ttl, Value: []byte(h.options.value), OnRetry: func(err error) {
		if !h.options.noWait && time.Since(warned) > time.Minute {
			warned = time.Now()
			h.streams.Talk("still waiting for %s; retrying after an error: %v", h.shownName(), h.cluster.Classify(err))
		}
	}}
	for {
		var err error
		if h.lock, err = take(ctx, h.name, o); err != nil {
			return h.notAcquired(ctx, err)
		}
		if h.awaitRenewal(ctx) {
			return nil
		}
		h.release()
	}
}

// awaitRenewal waits until the lease has enough time left to start working, which it may not have
// right after an outage. It reports false if the lock is lost or ctx ends first.
func (h *holder) awaitRenewal(ctx context.Context) bool {
	for time.Until(h.lock.ValidUntil()) < 2*h.options.notice() {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-h.lock.Lost():
			return false
		case <-ctx.Done():
			return false
		}
	}
	return ctx.Err() == nil
}

// notAcquired explains why the wait for the lock failed.
func (h *holder) notAcquired(ctx context.Context, err error) error {
	name := h.shownName()
	show := "`holdfast elect " + name + " --show` prints the holder"
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return exit.With(exit.NotApplied, fmt.Errorf("interrupted while waiting for %s", name), "")
	case errors.Is(err, client.ErrLocked) && h.options.noWait:
		return exit.With(exit.ConditionFailed, fmt.Errorf("%s is held by another process", name), show)
	case errors.Is(err, client.ErrLocked):
		return exit.With(exit.NotApplied, fmt.Errorf("gave up waiting for %s after %v: it is held by another process", name, h.options.wait), show)
	case ctx.Err() == nil:
		// Whatever became of the last request, this process does not hold the lock.
		return outcome.Explain(&outcome.Error{Kind: outcome.Denied, Err: h.cluster.Classify(err)}, "lock "+name)
	case errors.Is(err, client.ErrLeaseLost), errors.Is(err, client.ErrLockKeyLost):
		return exit.With(exit.NotApplied, fmt.Errorf("gave up waiting for %w", err), "safe to retry; "+outcome.ReachableHint)
	}
	return exit.With(exit.NotApplied, fmt.Errorf("gave up waiting for %s: the cluster did not answer in time", name), "safe to retry; "+outcome.ReachableHint)
}

// lost explains why the lock was lost.
func (h *holder) lost(next string) error {
	var why string
	switch err := h.lock.Err(); {
	case errors.Is(err, client.ErrLockKeyLost):
		why = "its key was deleted or overwritten, or its lease was revoked"
	case errors.Is(err, client.ErrLeaseLost) && time.Until(h.lock.ValidUntil()) > h.options.notice():
		why = "its lease was revoked"
	case err == nil || errors.Is(err, client.ErrLeaseLost):
		why = fmt.Sprintf("its lease of %v was not renewed in time, because this process was paused, or the cluster was unreachable or rejected the renewal", h.options.ttl)
	default:
		why = h.cluster.Classify(err).Error()
	}
	return exit.With(exit.Failure, fmt.Errorf("%s was lost: %s", h.shownName(), why), next)
}

// release removes this process from the lock's queue. A lock that was lost is released too, because
// its key may have survived an outage or have been overwritten.
func (h *holder) release() {
	lost, limit := h.lock.Err() != nil, h.cluster.Timeout
	if lost || time.Until(h.lock.ValidUntil()) < h.options.notice() {
		limit = min(limit, time.Second) // the cluster is probably unreachable
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if err := h.lock.Unlock(ctx); err != nil && !lost {
		h.streams.Talk("%s could not be released, and expires after its TTL of %v: %v", h.shownName(), h.options.ttl, h.cluster.Classify(err))
	}
}

func (h *holder) shownName() string { return style.Bytes([]byte(h.name)) }
