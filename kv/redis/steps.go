package redis

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// stepKeys and stepBytes bound one step of a command that is executed in steps. stepKeys is the
	// most that a MultiGet or MultiPut accepts.
	stepKeys, stepBytes = 1024, 2 << 20
	// maxListTime bounds one list of a cluster that keeps responding, unless Config.Timeout is
	// longer.
	maxListTime = time.Minute
)

// steps executes a command that is too large for one operation of the store. The command has no
// deadline as a whole. Instead, each step has Config.Timeout (REDIS-1).
type steps struct {
	meter  *meter
	server *Server
	// wrote is set once a step has been applied.
	wrote bool
}

func newSteps(m *meter) *steps { return &steps{meter: m, server: m.conn.server} }

// do runs one step with a timeout.
func (s *steps) do(timeout time.Duration, step func(context.Context) error) error {
	if s.server.cfg.Service.Stopping() {
		return s.failed(service.ErrStopping)
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	s.meter.conn.noteIO() // the client is waiting for the node, so it must not count as stalled
	return s.failed(step(ctx))
}

// failed returns the error of the command, given that of a step. Once some keys have changed, the
// outcome is unknown (REDIS-2).
func (s *steps) failed(err error) error {
	if err = s.meter.explain(err); err != nil && s.wrote {
		return service.Errorf(service.Unknown, "the command was applied to some of its keys, and may be applied to others: repeat it (%s)",
			service.Classify(err, nil))
	}
	return err
}

// write applies puts or deletes of distinct keys, and returns how many of the keys existed.
func (s *steps) write(items []client.Item) (found int, err error) {
	for len(items) > 0 {
		n := stepLength(items)
		err := s.do(s.server.cfg.Timeout, func(ctx context.Context) error {
			results, err := s.server.store.MultiPut(ctx, items[:n])
			found += numFound(results)
			return err
		})
		if err != nil {
			return found, err
		}
		s.wrote, items = true, items[n:]
	}
	return found, nil
}

// stepLength returns how many of the first items form a step.
func stepLength(items []client.Item) (n int) {
	for size := 0; n < len(items) && n < stepKeys && size < stepBytes; n++ {
		size += len(items[n].Key) + len(items[n].Value)
	}
	return n
}

// list runs a List. Its duration depends on the amount of data, so it may exceed Config.Timeout for
// as long as the cluster responds to small requests.
func (s *steps) list(spec client.ListSpec) (res client.Result, err error) {
	spec.Limit = s.server.cfg.atOnce(spec.Limit)
	err = s.do(max(maxListTime, s.server.cfg.Timeout), func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		outage := make(chan error, 1)
		go func() {
			defer cancel()
			outage <- s.awaitOutage(ctx, spec.Prefix)
		}()
		limited := s.meter.limitReads(ctx, 2, func(bytes int) (int, error) { return bytes, nil })
		res, err = s.server.store.List(limited, spec)
		cancel()
		if cause := <-outage; err != nil && cause != nil {
			return cause
		}
		return err
	})
	return res, err
}

// awaitOutage returns an error once the partitions of a prefix stop responding or the node begins
// to stop. It returns nil when ctx ends.
func (s *steps) awaitOutage(ctx context.Context, prefix []byte) error {
	for sleep.For(ctx, s.server.cfg.Timeout/8) {
		if s.server.cfg.Service.Stopping() {
			return service.ErrStopping
		}
		s.meter.conn.noteIO()
		probe, cancel := context.WithTimeout(ctx, s.server.cfg.Timeout*7/8)
		_, err := s.server.store.List(probe, client.ListSpec{Prefix: prefix, Limit: 1, KeysOnly: true, Relaxed: true})
		cancel()
		if err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}
