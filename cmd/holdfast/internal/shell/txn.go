package shell

import (
	"context"
	"errors"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

// txn holds the reads and the queued writes between BEGIN and COMMIT. The cluster does not learn of
// the transaction before COMMIT.
type txn struct {
	core.Tx
	// failed is set if a command of the transaction failed.
	failed bool
	// writes and bytes measure what has been queued.
	writes, bytes int
	// expiry has the combined effect of the queued writes on the TTL of each key.
	expiry map[string]keyops.Expiry
}

// The bounds of the memory for a transaction. The limits of the cluster are much lower.
const (
	maxQueuedWrites = 10_000
	maxQueuedBytes  = 64 << 20
)

// reserve accounts for a write, unless the transaction is too large for it.
func (t *txn) reserve(args []string) error {
	t.writes++
	for _, arg := range args {
		t.bytes += len(arg)
	}
	if t.writes > maxQueuedWrites || t.bytes > maxQueuedBytes {
		return exit.With(exit.Denied, errors.New("the transaction is too large"), "ROLLBACK ends it; split it, or use `holdfast import` to write many keys")
	}
	return nil
}

// expire records the effect of a write on the TTL of its key.
func (t *txn) expire(key string, e keyops.Expiry) {
	if _, written := t.expiry[key]; !written || !e.Keep {
		t.expiry[key] = e
	}
}

// items returns the batch that commits the transaction, or nil if it writes nothing.
func (t *txn) items() (batch []client.Item) {
	for _, it := range t.Items() {
		batch = t.expiry[string(it.Key)].Append(batch, it)
	}
	return batch
}

func begin(_ context.Context, s *Session, _ []string) error {
	s.txn = &txn{expiry: map[string]keyops.Expiry{}}
	return s.Print("Transaction begun", struct {
		Begun bool `json:"begun"`
	}{true})
}

func noTxn(context.Context, *Session, []string) error {
	return exit.Usagef("start one with BEGIN", "there is no transaction")
}

func notInTxn(context.Context, *Session, []string) error {
	return exit.Usagef("COMMIT or ROLLBACK ends the transaction", "only GET, PUT, DELETE and INCR are allowed in a transaction")
}

// queued acknowledges a command that COMMIT will execute. With several keys, the JSON is a list.
func (s *Session) queued(keys ...string) error {
	type queuedKey struct {
		Key    style.Blob `json:"key"`
		Queued bool       `json:"queued"`
	}
	list := make([]queuedKey, len(keys))
	for i, key := range keys {
		list[i] = queuedKey{style.Blob(key), true}
	}
	if len(list) == 1 {
		return s.Print("Queued", list[0])
	}
	return s.Print("Queued", list)
}

func txnPut(_ context.Context, s *Session, args []string) error {
	if err := s.txn.reserve(args); err != nil {
		return err
	}
	s.txn.Put([]byte(args[0]), []byte(args[1]), 0)
	s.txn.expire(args[0], s.expiry)
	return s.queued(args[0])
}

func txnRemove(_ context.Context, s *Session, args []string) error {
	for i := range args {
		if err := s.txn.reserve(args[i : i+1]); err != nil {
			return err
		}
	}
	for _, key := range args {
		s.txn.Delete([]byte(key))
		s.txn.expire(key, keyops.Expiry{})
	}
	return s.queued(args...)
}

func txnIncrement(_ context.Context, s *Session, args []string) error {
	delta, err := keyops.ParseDelta(args[1:])
	if err != nil {
		return err
	}
	if err := s.txn.reserve(args); err != nil {
		return err
	}
	s.txn.Increment([]byte(args[0]), delta)
	s.txn.expire(args[0], s.expiry)
	return s.queued(args[0])
}

// txnGet reads a key as the transaction sees it. COMMIT fails if it has changed since.
func txnGet(ctx context.Context, s *Session, args []string) error {
	key := []byte(args[0])
	value, known, err := s.txn.Get(key)
	if err != nil {
		return exit.Usagef("COMMIT shows the sum", "%w", err)
	}
	if known {
		return s.printGet(args[0], &client.ItemResult{Found: value != nil, Value: value})
	}
	res, err := s.Client.Get(ctx, key)
	if err != nil {
		return s.Cluster.Explain(err, "get "+style.Bytes(key))
	}
	s.txn.Read(key, &res.ItemResult)
	return s.printGet(args[0], &res.ItemResult)
}

func rollback(_ context.Context, s *Session, _ []string) error {
	s.txn = nil
	return s.Print("Rolled back", keyops.TxnJSON{})
}

// commit executes the transaction. The transaction is over afterwards, whatever the outcome.
func commit(ctx context.Context, s *Session, _ []string) error {
	t := s.txn
	s.txn = nil
	if t.failed && !s.Streams.Interactive {
		return exit.Usagef("correct the command", "the transaction was not applied, since a command in it failed")
	}
	items := t.items()
	reads := items == nil
	if reads {
		items = t.Gets(false)
	}
	if items == nil {
		return s.Print("OK", keyops.TxnJSON{Applied: true})
	}
	res, err := s.Client.Batch(ctx, items)
	if err := outcome.BatchError(&res, err); err != nil {
		return s.Cluster.ExplainWrite(err, "commit the transaction")
	}
	done := keyops.NewTxn(items, &res)
	changed := !done.Applied
	if reads {
		changed, _ = t.Check(done.Results)
		done.Items = nil // they were shown
	}
	if changed {
		return exit.With(exit.ConditionFailed, errors.New("not applied: a key that the transaction read has changed since"), "retry from BEGIN")
	}
	lines, _ := done.Lines(s.Streams.OutTerminal)
	if s.Format == style.JSON || len(lines) == 0 {
		return s.Print("OK", done.JSON())
	}
	for _, line := range lines {
		s.Streams.Data("%s", line)
	}
	return nil
}

// abandon ends a transaction that was not committed when the input ends.
func (s *Session) abandon() {
	if s.txn == nil {
		return
	}
	s.txn = nil
	err := exit.Usagef("end it with COMMIT", "the last transaction was not applied")
	if s.first == nil {
		s.first = err
	}
	s.printError(err)
}
