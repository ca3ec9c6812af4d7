package workload

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// readsAfterTimeout is the number of steps for which a client only reads after a write with an
// unknown outcome.
const readsAfterTimeout = 5

// slowWrite is a duration that suggests that a write has waited for a timeout inside the server.
const slowWrite = 250 * time.Millisecond

// roles decides whether the next step of a client is a read. The writes of an isolated node hang,
// so a client that mixes reads and writes would rarely see that node's stale reads. Every second
// client of a node therefore only reads, and the other clients read for a while after a timeout.
type roles struct {
	// share is the probability that a step of a writer is a read.
	share share
	// mixed disables the rules above, for levels that allow stale reads.
	mixed bool

	mu      sync.Mutex
	clients map[int]*role
	perNode map[int]int
}

type role struct {
	reader bool
	// owed is the number of reads before the next write.
	owed int
	// slow is set if the last write was acknowledged, but took longer than slowWrite.
	slow bool
}

// readShare returns the share of reads for a workload that usually has a given one.
func readShare(usual float64) share { return share{"reads", usual, 0.01, 0.8} }

// newRoles returns roles with a default share of reads. If the options set the share, all clients
// are alike.
func newRoles(o *Options, reads share) *roles {
	r := &roles{share: reads, mixed: o.durable(), clients: map[int]*role{}, perNode: map[int]int{}}
	if o.Reads > 0 {
		r.share, r.mixed = share{usual: o.Reads}, true
	}
	return r
}

// of returns the role of a client. Only that client may use it.
func (r *roles) of(s Session) *role {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.clients[s.Client()] == nil {
		r.perNode[s.Node()]++
		r.clients[s.Client()] = &role{reader: r.perNode[s.Node()]%2 == 0}
	}
	return r.clients[s.Client()]
}

func (r *roles) reads(s Session, p phase) bool {
	if c := r.of(s); !r.mixed && (c.reader || c.owed > 0) {
		c.owed = max(0, c.owed-1)
		return true
	}
	return p.chooses(s, r.share)
}

// read performs a read.
func (r *roles) read(ctx context.Context, s Session, op driver.Op) Entry {
	e := s.Do(ctx, op)
	r.noteRefusal(s, &e)
	return e
}

// noteRefusal makes a client read first when its node is back. A write would sync what the node has
// recovered, and hide that it had served data that was not durable.
func (r *roles) noteRefusal(s Session, e *Entry) {
	if c := r.of(s); e.Rule == driver.NotSent {
		c.owed = max(c.owed, 1)
	}
}

// write performs a write, and counts it against its key.
func (r *roles) write(ctx context.Context, s Session, keys *keyring, op driver.Op) Entry {
	e := s.Do(ctx, op)
	keys.wrote(op.Key, e.Outcome)
	if e.Outcome == history.Unknown {
		r.of(s).owed = readsAfterTimeout
	}
	r.of(s).slow = e.Outcome == history.OK && time.Duration(e.ReturnTime-e.CallTime) > slowWrite
	r.noteRefusal(s, &e)
	return e
}

// backoff spaces the attempts of a final read.
type backoff struct{ delay time.Duration }

// wait waits a little longer each time. It returns false if ctx has ended.
func (b *backoff) wait(ctx context.Context) bool {
	b.delay = min(max(2*b.delay, 10*time.Millisecond), time.Second)
	return sleep.For(ctx, b.delay)
}

// Retry repeats a read until it succeeds. If ctx ends first, it returns the last error that was not
// caused by the end of ctx.
func Retry(ctx context.Context, s Session, op driver.Op) (Entry, error) {
	var b backoff
	last := ""
	for {
		e := s.Do(ctx, op)
		if e.Outcome == history.OK {
			return e, nil
		}
		if last == "" || ctx.Err() == nil {
			last = e.Error
		}
		if !b.wait(ctx) {
			return e, fmt.Errorf("%s: %s", request(&op), last)
		}
	}
}

// readAll makes a client's final reads at a level that allows no stale reads.
func readAll(ctx context.Context, s Session, keys *keyring, kind driver.Kind) error {
	for key := range keys.final() {
		if _, err := Retry(ctx, s, driver.Op{Kind: kind, Key: key}); err != nil {
			return err
		}
	}
	return nil
}
