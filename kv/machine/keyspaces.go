package machine

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// keyspaceTable is the component that holds the keyspaces of etcd's API (kindKeyspace). Package
// keyspace makes all decisions. The table gives it the time, and adds its writes to the batch and
// to the state hash.
type keyspaceTable struct {
	*keyspace.Set
	store  *store
	leases *leaseTable
}

func (t *keyspaceTable) load(limits *Limits) (err error) {
	t.Set, err = keyspace.Open(keyspaceReader{t.store}, t.store.keys.key(nil, kindKeyspace))
	if err != nil {
		return keyspaceError(err)
	}
	t.Upgraded = t.store.atLeast(feature.LevelQuotas)
	t.Level = t.store.feature.level
	t.CountBytes = limits.KeyCountBytes
	t.Observer = limits.Observer
	return nil
}

// followLevel upgrades the keyspaces if the feature level has just begun to allow that.
func (t *keyspaceTable) followLevel() error {
	t.Level = t.store.feature.level
	if t.Upgraded || !t.store.atLeast(feature.LevelQuotas) {
		return nil
	}
	return keyspaceError(t.Upgrade(keyspaceWriter{t.store}))
}

// keyspaceError converts a fatal error of package keyspace.
func keyspaceError(err error) error {
	if errors.Is(err, keyspace.ErrDamaged) {
		return damagef("%w; "+rebuildAdvice, err)
	}
	return err
}

func (t *keyspaceTable) now() keyspace.Now {
	return keyspace.Now{Lease: time.Duration(t.leases.clock), Margin: LeaseResolution, Log: t.store.meta.logTime}
}

// execute executes CmdKeyspace or CmdRestoreKeyspace. Their status is StatusOK even if the keyspace
// rejects the request.
func (t *keyspaceTable) execute(c *Command, res *Result) error {
	reply, err := t.Apply(c.Keyspace.Name, c.Keyspace.Request, t.now(), keyspaceWriter{t.store})
	res.Ops = []OpResult{{Value: reply}}
	t.store.produced += len(reply)
	return keyspaceError(err)
}

// advance does the keyspaces' part of CmdAdvanceLeaseTime.
func (t *keyspaceTable) advance(c *Command) error {
	budget := t.leases.sweepBudget(c)
	if budget == 0 || !t.overdue() {
		return nil
	}
	return keyspaceError(t.Advance(t.now(), budget, keyspaceWriter{t.store}))
}

// any reports whether the keyspaces need the lease time to advance, and overdue whether they have
// work for the next CmdAdvanceLeaseTime.
func (t *keyspaceTable) any() bool     { return t.Due() != math.MaxInt64 }
func (t *keyspaceTable) overdue() bool { return int64(t.Due()) <= t.leases.clock }

// raise gives the keyspaces the revisions of a new cluster. wall is the time in microseconds since
// 1970, which is also what a floor of versions is. It finishes the loads of the given restore.
func (t *keyspaceTable) raise(wall, restore uint64) error {
	return keyspaceError(t.Raise(wall, restore, t.now(), keyspaceWriter{t.store}))
}

// keyspaceReader implements env.Reader, and lets the store count the scanned records.
type keyspaceReader struct{ store *store }

func (r keyspaceReader) Get(key []byte) ([]byte, bool, error) { return r.store.engine.Get(key) }

func (r keyspaceReader) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	return r.store.scanRecords(lo, hi, fn)
}

// keyspaceWriter implements keyspace.Writer. The hash leaves out the group and the image.
type keyspaceWriter struct{ store *store }

func (w keyspaceWriter) Set(key, value []byte) {
	w.store.setRecord(key, value)
	w.store.produced += len(value)
	w.hash(0, key[kindLen:], value)
}

func (w keyspaceWriter) Delete(key []byte) {
	w.store.deleteRecord(key)
	w.store.keyspaceDeletes++
	w.hash(1, key[kindLen:], nil)
}

func (w keyspaceWriter) DeleteRange(lo, hi []byte) {
	w.store.deleteRecords(lo, hi)
	w.hash(2, lo[kindLen:], hi[kindLen:])
}

func (w keyspaceWriter) hash(kind uint64, a, b []byte) {
	w.store.hasher.add(hashKeyspace, kind, 0)
	w.store.hasher.addBytes(a)
	w.store.hasher.addBytes(b)
}

// KeyspacePart holds the arguments of CmdKeyspace and CmdRestoreKeyspace.
type KeyspacePart struct {
	Name []byte
	// Request is an encoded etcdpb.Command.
	Request []byte
}

// Check returns an error if the name is invalid, or the request too large.
func (p *KeyspacePart) Check() error {
	if len(p.Request) > keyspace.MaxCommand {
		return fmt.Errorf("the request to the keyspace has %d bytes, the limit is %d", len(p.Request), keyspace.MaxCommand)
	}
	return keyspace.CheckName(string(p.Name))
}

// Level returns the lowest feature level that allows a request of this size.
func (p *KeyspacePart) Level() uint64 {
	if len(p.Request) > keyspace.PortableCommand {
		return feature.LevelQuotas
	}
	return feature.LevelKeyspaces
}

// KeyspaceRevisions returns a number that changes whenever the revision of a keyspace does.
func (m *Machine) KeyspaceRevisions() uint64 { return m.keyspaces.Revisions() }

// HasKeyspaces reports whether ScanKeyspaces finds anything.
func (v *View) HasKeyspaces() bool { return len(v.keyspaces) > 0 }

// OmittedKeyspaces returns the keyspaces that ScanKeyspaces leaves out although they may have keys.
func (v *View) OmittedKeyspaces() []string { return v.omitted }

// ScanKeyspaces reads a page of the records that a backup keeps of keyspaces (keyspace.Exported).
// They all have version 1. Of p, only From, Limit and Bytes apply.
func (v *View) ScanKeyspaces(p *Page) (pairs []Pair, more bool, err error) {
	page, more, err := keyspace.Export(v.snapshot, v.keys.key(nil, kindKeyspace), v.keyspaces, p.From, p.Limit, p.Bytes)
	for _, e := range page {
		pairs = append(pairs, Pair{Key: e.Key, Value: e.Value, Version: 1})
	}
	return pairs, more, keyspaceError(err)
}
