package service

import "sync/atomic"

// DefaultMemory is the limit of a front end's Budget.
const DefaultMemory = 256 << 20

// Budget counts the memory that one front end holds for all its clients. Each front end has its
// own, so that the clients of one protocol cannot lock out those of another. Any goroutine may call
// the methods.
type Budget struct {
	// Limit is the number of bytes beyond which the budget is full.
	Limit int64
	// Reclaim, if set, is called when a request finds the budget full. It may disconnect clients.
	Reclaim func()

	// pool is nil unless the budget is a share. reserved is the part of Limit that is not borrowed
	// from it.
	pool     *Pool
	reserved int64

	bytes atomic.Int64
}

// Pool divides a resource among tenants. Half of it is reserved for them in equal parts, so none
// can lock out another. They borrow from the other half, so a large tenant loses little to many
// small ones.
type Pool struct {
	Size    int64
	Tenants int

	borrowed atomic.Int64
}

// Join makes an unused budget that of one tenant, and sets its Limit.
func (b *Budget) Join(p *Pool) {
	b.pool = p
	b.reserved = p.Size / 2 / int64(p.Tenants)
	b.Limit = p.Size - b.reserved*int64(p.Tenants-1)
}

// Add counts memory unconditionally, or releases it.
func (b *Budget) Add(bytes int64) { b.add(bytes) }

// add is Add, and returns the new count.
func (b *Budget) add(bytes int64) int64 {
	after := b.bytes.Add(bytes)
	if b.pool != nil {
		b.pool.borrowed.Add(max(after, b.reserved) - max(after-bytes, b.reserved))
	}
	return after
}

// Capacity returns what the other tenants have left of Limit.
func (b *Budget) Capacity() int64 {
	if b.pool == nil {
		return b.Limit
	}
	byOthers := b.pool.borrowed.Load() - max(0, b.Bytes()-b.reserved)
	return max(b.reserved, b.Limit-max(0, byOthers))
}

// Bytes returns the memory that is counted.
func (b *Budget) Bytes() int64 { return b.bytes.Load() }

// Full reports whether to reject large requests.
func (b *Budget) Full() bool { return b.Bytes() > b.Capacity() }

// Share returns the limit for one client: a part of the free bytes, so that something is left for
// others even if many clients use their whole share.
func (b *Budget) Share() int64 { return max(0, b.Capacity()-b.Bytes()) / 4 }

// responseLimit is the memory beyond which large responses are dropped. It leaves room for the
// responses to the requests that were accepted before the budget was full.
func (b *Budget) responseLimit() int64 {
	capacity := b.Capacity()
	return capacity + capacity/4
}

// reclaimIfFull reports whether the budget is full, and if so calls Reclaim.
func (b *Budget) reclaimIfFull() bool {
	full := b.Full()
	if full && b.Reclaim != nil {
		b.Reclaim()
	}
	return full
}

// Account is the part of a Budget that one connection or call holds. Any goroutine may call the
// methods.
type Account struct {
	Budget *Budget
	// Allowance is what the account may hold whatever the others do, so that a modest client is
	// always served.
	Allowance int64

	bytes atomic.Int64
}

// Add counts memory unconditionally, or releases it.
func (a *Account) Add(bytes int64) {
	a.bytes.Add(bytes)
	a.Budget.Add(bytes)
}

// TryAdd counts memory if the account stays within its allowance or the budget within limit, and
// reports whether it has.
func (a *Account) TryAdd(bytes, limit int64) bool {
	own := a.bytes.Add(bytes)
	all := a.Budget.add(bytes)
	if own <= a.Allowance || all <= limit {
		return true
	}
	a.Add(-bytes)
	return false
}

// Resize sets the memory that the account holds, and reports whether there is room for it. Only one
// goroutine may call it at a time.
func (a *Account) Resize(bytes int) bool {
	more := int64(bytes) - a.Bytes()
	if more > 0 {
		return a.TryAdd(more, a.Budget.Capacity())
	}
	a.Add(more)
	return true
}

// Bytes returns the memory that the account holds.
func (a *Account) Bytes() int64 { return a.bytes.Load() }
