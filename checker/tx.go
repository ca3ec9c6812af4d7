package checker

import "errors"

// Tx records a transaction over keys and lists. Its statements are recorded in the order in which
// the transaction executes them, and only count if it commits.
//
// Reporting the end of a write is optional, since a successful commit implies that the writes
// succeeded. If a write fails and the transaction continues, end that write with NotApplied.
type Tx struct{ call }

// Begin begins a transaction. Call it before the transaction begins in your system. Transactions
// are checked together with the single operations on keys and on the same lists.
//
//	tx := h.Begin()
//	defer tx.Rollback()
//	sqlTx, err := db.BeginTx(ctx, nil)
//	...
//	err = sqlTx.QueryRow("SELECT v FROM kv WHERE k = $1", "x").Scan(&v)
//	tx.Get("x").Saw(v, err)
//	...
//	_, err = sqlTx.Exec("UPDATE kv SET v = $2 WHERE k = $1", "y", id)
//	tx.Put("y", id)
//	if err != nil {
//		return err
//	}
//	tx.Done(sqlTx.Commit())
//
// Unlike single operations, statements may be recorded after they ran, as long as that is before
// Done.
func (h *History) Begin() *Tx {
	return &Tx{h.begin(nil, &operation{kind: kindTx})}
}

// Get reads the value of a key.
func (tx *Tx) Get(key string) *Read {
	return &Read{tx.h.begin(tx, &operation{kind: kindGet, object: key})}
}

// Put writes the value of a key. Writing nil deletes the key.
func (tx *Tx) Put(key string, value any) *Write {
	return &Write{tx.h.begin(tx, &operation{kind: kindPut, object: key}, value)}
}

// Delete removes a key, and counts as a write of that key. In SQL databases a DELETE that affects
// no rows locks and writes nothing, so end such a statement with an error that was named with
// History.NotFound, such as sql.ErrNoRows. It then counts as a read that found no key.
func (tx *Tx) Delete(key string) *Write {
	return &Write{tx.h.begin(tx, &operation{kind: kindDelete, object: key})}
}

// Append adds a value to the end of a list. Lists of unique values make the best test, because
// every read reveals the order of the writes.
func (tx *Tx) Append(list string, value any) *Write {
	return &Write{tx.h.begin(tx, &operation{kind: kindAppend, object: list}, value)}
}

// List reads a whole list: a slice or an iterator.
func (tx *Tx) List(list string) *Read {
	return &Read{tx.h.begin(tx, &operation{kind: kindList, object: list})}
}

// Done reports the result of the commit. A nil error means that the transaction committed, an error
// wrapped with NotApplied means that it aborted, and any other error means that its outcome is
// unknown.
func (tx *Tx) Done(err error) {
	if err := tx.end(result{}, err); err != nil {
		tx.h.t.Helper()
		tx.reject(err)
	}
}

var errRolledBack = NotApplied(errors.New("the transaction was rolled back"))

// Rollback records that the transaction ended without an attempt to commit. After Done it does
// nothing, so it can be deferred like the Rollback of database/sql.
func (tx *Tx) Rollback() { _ = tx.end(result{}, errRolledBack) }

// Restart records that the statements so far were rolled back, and that a new attempt follows. It
// is for clients that retry a function until it commits: call Restart first in that function, and
// Done after the last attempt. If the client also retries after a commit with an unknown outcome,
// use Begin and Done for each attempt instead.
func (tx *Tx) Restart() {
	h := tx.h
	h.mu.Lock()
	defer h.mu.Unlock()
	if tx.op.ret != 0 || len(tx.op.statements) == 0 {
		return
	}
	// The new attempt may already have taken its snapshot, so it keeps the original call.
	aborted := *tx.op
	aborted.call, aborted.ret, aborted.err = aborted.statements[0].call, h.nextEvent(), errRolledBack
	h.ops = append(h.ops, &aborted)
	tx.op.statements = nil
}
