package dump

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/pairfile"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// importSource decides which pairs of a file are imported, and with which TTL.
type importSource struct {
	name    string
	options pairfile.Options
	// leaseTTL is given to leased keys whose TTL is unknown. If it is 0, they are left out.
	leaseTTL time.Duration
	// expiry applies to the keys that have neither a TTL nor a lease in the file.
	expiry keyops.Expiry
	// keyspace, if set, receives the records of a snapshot or a dump of etcd.
	keyspace string
	// replace deletes what the keyspace has.
	replace bool
	// withUsers is --users.
	withUsers bool
}

// importSummary describes the part of a file that has been read.
type importSummary struct {
	layout pairfile.Layout
	// keys counts the pairs to import, and expiring those among them that have a TTL.
	keys, expiring int
	// locks and unknownLeases count the pairs that are left out.
	locks, unknownLeases int
	// newest is the highest version in the file, including the pairs that are left out.
	newest uint64
}

// pairs returns the pairs to import, and keeps the summary up to date. It ends after an error.
func (s importSource) pairs(ctx context.Context, in io.Reader, summary *importSummary) iter.Seq2[pairfile.Pair, error] {
	return func(yield func(pairfile.Pair, error) bool) {
		r := pairfile.NewReader(in, s.options)
		defer func() { summary.layout = r.Layout }()
		for p, err := range r.Pairs() {
			if err = cmp.Or(err, ctx.Err(), checkLimits(&p)); err != nil {
				yield(p, err)
				return
			}
			if s.admit(&p, summary) && !yield(p, nil) {
				return
			}
		}
	}
}

// admit reports whether a pair is imported, and makes sure that a leased key has a TTL.
func (s importSource) admit(p *pairfile.Pair, summary *importSummary) bool {
	summary.newest = max(summary.newest, p.Version)
	if p.Lease != pairfile.NoLease {
		p.TTL = cmp.Or(p.TTL, s.leaseTTL)
	} else {
		p.TTL = cmp.Or(p.TTL, s.expiry.TTL)
	}
	switch {
	case core.IsLeaseRecord(p.Key):
		return false
	case core.IsLockKey(p.Key):
		summary.locks++
		return false
	case p.Lease != pairfile.NoLease && p.TTL == 0:
		summary.unknownLeases++
		return false
	case p.TTL > 0:
		summary.expiring++
	}
	summary.keys++
	return true
}

// check reads the input up to its end or its first mistake.
func (s importSource) check(ctx context.Context, in io.Reader) (summary importSummary, err error) {
	for _, err = range s.pairs(ctx, in, &summary) {
	}
	return summary, err
}

// checkLimits returns an error if the cluster would reject a pair.
func checkLimits(p *pairfile.Pair) error {
	switch limits := machine.DefaultLimits(); {
	case len(p.Key) == 0:
		return fmt.Errorf("line %d: the key is empty", p.Line)
	case len(p.Key) > limits.MaxKey:
		return fmt.Errorf("line %d: the key has %d bytes, more than %d", p.Line, len(p.Key), limits.MaxKey)
	case len(p.Value) > limits.MaxValue:
		return fmt.Errorf("line %d: the value has %d bytes, more than %d", p.Line, len(p.Value), limits.MaxValue)
	}
	return nil
}

func (s *importSummary) leftOut() int { return s.locks + s.unknownLeases }

// report prints what the user may not expect.
func (s *importSummary) report(streams *style.Streams) {
	for _, note := range s.layout.Notes {
		streams.Talk("note: %s", note)
	}
	reportLockKeys(streams, s.locks)
	if s.unknownLeases > 0 {
		streams.Talk("note: left out %s with a lease whose TTL is not in the file; to import them with a TTL, use --lease-ttl",
			plural.Of(s.unknownLeases, "key"))
	}
}

func reportLockKeys(streams *style.Streams, n int) {
	if n > 0 {
		streams.Talk("note: left out %s of lock holders and waiters, which belong to running programs", plural.Of(n, "key"))
	}
}
