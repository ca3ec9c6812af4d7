package backup

import (
	"bytes"
	"errors"
	"io"
	"iter"
)

// ChainError means that no incremental backup can be based on the earlier backups.
type ChainError struct{ Cause error }

func (e ChainError) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e ChainError) Unwrap() error { return e.Cause }

var errDiverged = errors.New("the cluster's data has diverged from the previous backup")

// Changes compares the state of a chain with the newer state of the backup h, which continues it.
// It returns the keys that are new, changed or deleted, and the TTLs that a reader could not
// estimate. newer may omit the values of unchanged keys, except in keyspaces. An error in reading
// the chain is returned as a ChainError.
func Changes(chain *Chain, h *Header, newer iter.Seq2[Entry, error]) iter.Seq2[Entry, error] {
	chain.now = h.Time
	return func(yield func(Entry, error) bool) {
		was, err := chain.Next()
		// skip yields the keys before e as deletions, and reports whether to continue.
		skip := func(e *Entry) bool {
			for err == nil && (e == nil || order(&was, e) < 0) {
				if !yield(Entry{Partition: was.Partition, Key: was.Key}, nil) {
					return false
				}
				was, err = chain.Next()
			}
			if err != nil && err != io.EOF {
				yield(Entry{}, ChainError{err})
				return false
			}
			return true
		}
		for e, broken := range newer {
			if broken != nil {
				yield(Entry{}, broken)
				return
			}
			if !skip(&e) {
				return
			}
			known := err == nil && order(&was, &e) == 0
			changed := e.Version > chain.Header.Part(e.Partition).Newest
			if e.InKeyspace() { // All of these have the same version.
				changed = !known || !bytes.Equal(was.Value, e.Value)
			}
			switch {
			case changed:
				if !yield(e, nil) {
					return
				}
			case !known || was.Version != e.Version || was.TTL != 0 && e.TTL == 0:
				yield(Entry{}, ChainError{errDiverged})
				return
			case !closeEnough(was.TTL, e.TTL) || was.Leased != e.Leased || was.Lease != e.Lease:
				e.Value, e.ttlOnly = nil, true
				if !yield(e, nil) {
					return
				}
			}
			if known {
				was, err = chain.Next()
			}
		}
		skip(nil)
	}
}

// Removed returns, as deletions, the keys that occur in any backup of the older chain and that the
// newer chain does not mention. Both chains must belong to the same cluster.
func Removed(older, newer *Chain) iter.Seq2[Entry, error] {
	older.Deletions, newer.Deletions = true, true
	return func(yield func(Entry, error) bool) {
		is, err := newer.Next()
		for was, broken := range older.All() {
			for broken == nil && err == nil && order(&is, &was) < 0 {
				is, err = newer.Next()
			}
			if broken == nil && err != io.EOF {
				broken = err
			}
			if broken != nil {
				yield(Entry{}, broken)
				return
			}
			if (err == io.EOF || order(&is, &was) > 0) && !yield(Entry{Partition: was.Partition, Key: was.Key}, nil) {
				return
			}
		}
	}
}
