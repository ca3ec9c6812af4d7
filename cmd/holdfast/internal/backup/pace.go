package backup

import (
	"context"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// Without a rate limit, a backup yields to clients. A page that takes more than usualFactor times
// as long as it could shows that the node is busy. The readers then rest for restFactor times the
// excess, but at most for maxRest, so that a node that has stalled once does not stop the backup
// for much longer.
const (
	usualFactor, restFactor = 2, 3
	maxRest                 = time.Second
)

// The work for a page and for each of its keys is estimated as that for so many bytes.
const pageWork, keyWork = 64 << 10, 256

// pace throttles readers. A nil pace does not throttle.
type pace struct {
	// rate is the limit in bytes per second; 0 adapts to the load instead.
	rate int64

	mu sync.Mutex
	// free is when the rests so far are over.
	free time.Time
	// fastest is the shortest time that any page took, in nanoseconds for each byte of work.
	fastest float64
}

// spend waits until the next page may be read, given the size and the duration of the last page.
func (p *pace) spend(ctx context.Context, keys, bytes int, took time.Duration) error {
	if p == nil {
		return nil
	}
	sleep.For(ctx, p.delay(time.Now(), keys, bytes, took))
	return ctx.Err()
}

// delay returns how long a reader must rest after a page. The readers share one account, so each
// also waits for the rests that the others have incurred.
func (p *pace) delay(now time.Time, keys, bytes int, took time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.free.Before(now) {
		p.free = now
	}
	p.free = p.free.Add(p.rest(keys, bytes, took))
	return p.free.Sub(now)
}

// rest returns the rest that one page incurs. The caller holds mu.
func (p *pace) rest(keys, bytes int, took time.Duration) time.Duration {
	if p.rate > 0 {
		return time.Duration(float64(bytes) / float64(p.rate) * float64(time.Second))
	}
	work := float64(pageWork + keyWork*keys + bytes)
	if perByte := float64(took) / work; p.fastest == 0 || perByte < p.fastest {
		p.fastest = perByte
	}
	excess := took - time.Duration(usualFactor*p.fastest*work)
	return min(restFactor*max(0, excess), maxRest)
}
