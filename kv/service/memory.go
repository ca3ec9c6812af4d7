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

	bytes atomic.Int64
}

// Add counts memory unconditionally, or releases it.
func (b *Budget) Add(bytes int64) { b.bytes.Add(bytes) }

// Bytes returns the memory that is counted.
func (b *Budget) Bytes() int64 { return b.bytes.Load() }

// Full reports whether to reject large requests.
func (b *Budget) Full() bool { return b.Bytes() > b.Limit }

// Share returns the limit for one client: a part of the free bytes, so that something is left for
// others even if many clients use their whole share.
func (b *Budget) Share() int64 { return max(0, b.Limit-b.Bytes()) / 4 }

// responseLimit is the memory beyond which large responses are dropped. It leaves room for the
// responses to the requests that were accepted before the budget was full.
func (b *Budget) responseLimit() int64 { return b.Limit + b.Limit/4 }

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
	own, all := a.bytes.Add(bytes), a.Budget.bytes.Add(bytes)
	if own <= a.Allowance || all <= limit {
		return true
	}
	a.Add(-bytes)
	return false
}

// Bytes returns the memory that the account holds.
func (a *Account) Bytes() int64 { return a.bytes.Load() }
