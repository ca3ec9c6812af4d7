package keyspace

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/limit"
)

// never is a time that does not come.
const never = math.MaxInt64

// Now is the time of a command or a query.
type Now struct {
	// Lease is the lease time (MACH-15), and Margin how far it may lag behind the leader's clock.
	Lease, Margin time.Duration
	// Log is the log time.
	Log int64
}

// Set holds the keyspaces of one partition. It is not safe for concurrent use.
type Set struct {
	// Limits must be the same on all replicas.
	Limits Limits
	// Upgraded must be set after Open if the partition has feature.LevelQuotas.
	Upgraded bool
	// Level must be kept at the feature level of the partition.
	Level uint64
	// CountBytes bounds the memory with which the keyspaces count their keys quickly (ETCD-12). It
	// affects no result.
	CountBytes int
	// Observer is notified when that limit is reached. It may be nil.
	Observer limit.Observer

	engine env.Reader
	cache  env.RowCache
	prefix []byte
	// all are sorted by name. A keyspace is listed once a command has been applied to it.
	all []*space
	// floor is the revision at which new keyspaces start, or 0 if they start like a new etcd.
	floor int64
	// due is the earliest lease time at which Advance has work.
	due time.Duration
	// revisions counts the commands that have changed a revision since Open.
	revisions uint64
	// dirty is set if a table has writes in the current batch.
	dirty bool
}

// space is one keyspace.
type space struct {
	name   string
	limits *Limits
	table
	state
	churn churn
	// censuses belong to the queries of frozen copies. Commands only ever replace the pointer.
	censuses *censuses
	// counting is nil unless the keyspace is a frozen copy.
	counting *countLimits
	// replacement, if set, is the other side of the keyspace, with an unfinished load. The keyspace
	// itself then has none.
	replacement *space
	// history identifies the changes of the keyspace in a HistoryIndex. Only a frozen copy has an
	// index.
	history *historyID
	index   *HistoryIndex
}

// failure is the error of a request that is rejected. Any other error is fatal.
type failure etcdpb.Failure

func (f failure) Error() string { return etcdpb.Failure(f).String() }

// Open loads the keyspaces whose engine keys begin with prefix. Its last byte must not be 0xff.
func Open(engine env.Reader, prefix []byte) (*Set, error) {
	s := &Set{Limits: DefaultLimits(), engine: engine, prefix: prefix}
	end := slices.Clone(prefix)
	end[len(end)-1]++
	for from := prefix; ; {
		var name string
		found, ok := false, true
		err := engine.Scan(from, end, func(key, _ []byte) bool {
			name, _, ok = splitKey(key[len(prefix):])
			found = true
			return false
		})
		switch {
		case err != nil:
			return nil, err
		case !ok:
			return nil, damaged(string(from))
		case !found:
			s.updateDue()
			return s, nil
		}
		if name == "" { // the floor sorts first
			_, err = s.newSpace(name).getNumbers(kindState, []*int64{&s.floor})
		} else {
			var k *space
			k, err = s.readSpace(name)
			s.all = append(s.all, k)
		}
		if err != nil {
			return nil, err
		}
		from = slices.Concat(prefix, []byte(name), []byte{sides})
	}
}

// readSpace reads the state of a keyspace, and that of its replacement.
func (s *Set) readSpace(name string) (*space, error) {
	k := s.newSpace(name)
	other := s.otherSide(k)
	found, err := k.readState()
	if err != nil {
		return nil, err
	}
	foundOther, err := other.readState()
	switch {
	case err != nil || !foundOther:
		return k, err
	case !found:
		return other, nil
	case k.load != 0:
		k, other = other, k
	}
	k.replacement = other
	return k, nil
}

func (k *space) readState() (found bool, err error) {
	value, found, err := k.get(kindState)
	if err != nil || !found {
		return false, err
	}
	k.state, err = decodeState(value)
	k.forgetCounts()
	return true, err
}

// UseCache makes the keyspaces keep records in a cache from now on.
func (s *Set) UseCache(cache env.RowCache) {
	s.cache = cache
	for _, k := range s.all {
		k.cache = newRecordCache(cache)
	}
}

// add lists a keyspace.
func (s *Set) add(k *space, at int) {
	s.all = slices.Insert(s.all, at, k)
	k.cache = newRecordCache(s.cache)
	for _, other := range s.all {
		other.forgetCounts() // Its share of CountBytes has shrunk.
	}
}

// newSpace returns a keyspace that has not been written to.
func (s *Set) newSpace(name string) *space {
	k := &space{name: name, limits: &s.Limits, table: table{engine: s.engine, prefix: slices.Concat(s.prefix, []byte(name), []byte{0})}}
	k.state = state{revision: 1, compacted: -1, horizonAt: never, firstDeadline: never, upgraded: s.Upgraded}
	if s.floor != 0 {
		k.startAt(s.floor)
	}
	k.forgetCounts()
	return k
}

// find returns a keyspace, whether it is listed, and its place in the list.
func (s *Set) find(name []byte) (k *space, listed bool, at int) {
	at, listed = slices.BinarySearchFunc(s.all, name, func(k *space, name []byte) int { return cmp.Compare(k.name, string(name)) })
	if listed {
		return s.all[at], true, at
	}
	return s.newSpace(string(name)), false, at
}

// decoding is how commands and queries are read. Each nested transaction takes two levels.
var decoding = proto.UnmarshalOptions{DiscardUnknown: true, RecursionLimit: 2*maxNesting + 8}

// Apply executes an encoded etcdpb.Command, and returns the encoded etcdpb.Reply. name must be
// valid. An error is fatal.
func (s *Set) Apply(name, command []byte, now Now, w Writer) ([]byte, error) {
	defer s.updateDue()
	k, listed, at := s.find(name)
	var c etcdpb.Command
	reply := &etcdpb.Reply{}
	if decoding.Unmarshal(command, &c) != nil {
		return k.appendReply(nil, reply, failure(etcdpb.Failure_MALFORMED))
	}
	if s.replaces(k, c.Load) {
		err := s.applyReplacement(at, c.Load, now, w)
		return s.all[at].appendReply(nil, reply, err)
	}
	if !listed {
		k.ignoreEngine() // This batch may have removed a keyspace of the same name.
	}
	var unused *space
	resets := c.Drop || c.Load != nil
	err := s.atomically(k, w, func() (err error) {
		if !listed && len(s.all) >= s.Limits.Keyspaces {
			if unused, err = s.findUnused(now); err != nil {
				return err
			}
		}
		if err := k.apply(&c, now, w, reply); err != nil {
			return err
		}
		if resets {
			s.beginAnew(k, w)
		}
		k.enforceSettings(now)
		return nil
	})
	if err == nil && !listed {
		s.add(k, at)
	}
	if err == nil && unused != nil {
		s.remove(unused, w)
	}
	return k.appendReply(nil, reply, err)
}

// atomically keeps the effects of do only if it succeeds (ETCD-2). It stores the state with them
// (ETCD-1).
func (s *Set) atomically(k *space, w Writer, do func() error) error {
	before := k.state
	churnBefore := k.churn
	s.dirty = true
	if err := do(); err != nil {
		k.state = before
		k.churn = churnBefore
		k.undo()
		return err
	}
	if k.revision != before.revision {
		s.revisions++
	}
	if s.Observer.If(limit.KeyCountBytes, k.churn.bytes > s.countShare()) {
		k.churn.trim(s.countShare())
	}
	k.set(kindState, k.encode())
	k.commit(w)
	return nil
}

func (k *space) apply(c *etcdpb.Command, now Now, w Writer, reply *etcdpb.Reply) (err error) {
	if err := k.checkLeaseAccess(c); err != nil {
		return err
	}
	switch {
	case c.Announce != nil:
		return k.announce(c.Announce, now)
	case c.Load != nil:
		return k.applyLoad(c.Load, now, w)
	case c.Drop:
		k.reset(k.revisionAfterDrop(), w)
		return nil
	case k.upgraded && (c.Quota != nil || c.RetentionMs != nil):
		return k.configure(c.Quota, c.RetentionMs)
	case k.load != 0:
		return failure(etcdpb.Failure_LOADING)
	case c.Op != nil:
		reply.Op, err = k.execute(c.Op)
		k.compactIfLarge(now)
		return err
	case c.Compact != nil:
		return k.compact(c.Compact.Revision, now)
	case c.Grant != nil:
		return k.grant(c.Grant, now, reply)
	case c.Revoke != nil:
		return k.revoke(c.Revoke.ID)
	case len(c.Renew) > 0:
		return k.renew(c.Renew, c.LeaseAccess, now, reply)
	}
	return failure(etcdpb.Failure_MALFORMED)
}

// appendReply completes the reply to a request that has ended with err.
func (k *space) appendReply(dst []byte, reply *etcdpb.Reply, err error) ([]byte, error) {
	if rejected, is := errors.AsType[failure](err); is {
		reply = &etcdpb.Reply{Failure: etcdpb.Failure(rejected), Compacted: reply.Compacted, Began: reply.Began}
	} else if err != nil {
		return nil, err
	}
	reply.Revision = k.revision
	return proto.MarshalOptions{}.MarshalAppend(dst, reply)
}

// Query answers an encoded etcdpb.Query with an encoded etcdpb.Reply. Without a name it lists all
// keyspaces. It must be called between batches. idle is set if the query asks for changes that have
// not happened yet. An error is fatal.
func (s *Set) Query(name, query []byte, now Now) (encoded []byte, idle bool, err error) {
	return s.QueryFrom(s.engine, name, query, now)
}

// QueryFrom is Query with another reader of the same records.
func (s *Set) QueryFrom(reader env.Reader, name, query []byte, now Now) (encoded []byte, idle bool, err error) {
	k, _, _ := s.find(name)
	k.engine = reader
	defer func() { k.engine = s.engine }()
	var q etcdpb.Query
	reply := &etcdpb.Reply{Compacted: k.firstWatchable()}
	switch {
	case decoding.Unmarshal(query, &q) != nil:
		err = failure(etcdpb.Failure_MALFORMED)
	case len(name) == 0:
		reply.Summaries = s.Summaries()
	default:
		encoded, err = k.query(&q, now, reply)
		idle = err == nil && q.Changes.GetFrom().GetRevision() > k.revision
	}
	encoded, err = k.appendReply(encoded, reply, err)
	return encoded, idle, err
}

// query fills in the reply, except for the fields that it returns already encoded.
func (k *space) query(q *etcdpb.Query, now Now, reply *etcdpb.Reply) (encoded []byte, err error) {
	size := pageRecords
	if q.PageSize != 0 {
		size = min(size, int(q.PageSize))
	}
	if q.Summary || q.Changes != nil {
		reply.Began = k.began
	}
	switch {
	case q.Summary:
		reply.Summaries = []*etcdpb.Summary{k.summary()}
	case q.Members:
		reply.Members, err = k.members()
	case k.load != 0:
		err = failure(etcdpb.Failure_LOADING)
	case q.Page != nil:
		encoded, reply.NextKey, err = k.queryPage(q.Page, size)
	case q.Txn != nil && ReadOnly(q.Txn):
		reply.Op, err = k.execute(&etcdpb.RequestOp{RequestTxn: q.Txn})
	case q.Txn != nil:
		err = failure(etcdpb.Failure_MALFORMED)
	case q.Changes != nil:
		err = k.changes(q.Changes, size, reply)
	case q.Lease != nil:
		err = k.timeToLive(q.Lease, now, reply)
	case q.Leases:
		err = k.listLeases(reply)
	}
	return encoded, err
}

// Summaries describes all keyspaces, in the order of their names.
func (s *Set) Summaries() (all []*etcdpb.Summary) {
	for _, k := range s.all {
		all = append(all, k.summary())
	}
	return all
}

func (k *space) summary() *etcdpb.Summary {
	summary := &etcdpb.Summary{
		Name: k.name, Revision: k.revision, Compacted: max(k.compacted, 0), Keys: k.keys, Leases: k.leases,
		Bytes: k.bytes, HistoryBytes: k.historyBytes, Loading: k.load != 0,
		Quota: k.quota, RetentionMs: k.retention, Full: k.full(),
	}
	if k.replacement != nil {
		summary.Replacing = true
		summary.ReplacementBytes = k.replacement.bytes
	}
	return summary
}

// Advance expires the leases that are due, and sweeps the history. budget is about how many records
// of each of these kinds it may delete in a keyspace. An error is fatal.
func (s *Set) Advance(now Now, budget int, w Writer) error {
	for _, k := range s.all {
		if k.abandonedAt() <= now.Lease {
			k.discardReplacement(w)
		}
		if k.due() > now.Lease {
			continue
		}
		err := s.atomically(k, w, func() error { return k.advance(now, budget) })
		if err != nil {
			return err
		}
	}
	s.updateDue()
	return nil
}

func (k *space) advance(now Now, budget int) error {
	if err := k.expire(now, budget); err != nil {
		return err
	}
	k.compactExpired(now)
	k.compactIfLarge(now)
	if err := k.sweep(now, budget); err != nil {
		return err
	}
	if err := k.releaseAtHorizon(budget); err != nil {
		return err
	}
	k.enforceSettings(now)
	return k.buryOld(budget)
}

// time converts a lease time to the time of the keyspace.
func (k *space) time(leaseTime time.Duration) int64 { return leaseTime.Milliseconds() - k.origin }

// due returns the lease time at which the keyspace has work for Advance.
func (k *space) due() time.Duration {
	at := min(k.firstDeadline, k.horizonAt, k.retainedUntil())
	switch {
	case k.load != 0:
		return never
	case k.sweeping(), k.releasing(), k.buryFrom != "":
		return 0
	case at == never:
		return never
	}
	const last = never/int64(time.Millisecond) - 1
	return time.Duration(min(at+k.origin, last)) * time.Millisecond
}

func (s *Set) updateDue() {
	s.due = never
	for _, k := range s.all {
		s.due = min(s.due, k.due(), k.abandonedAt())
	}
}

// Due returns the lease time at which Advance has work, or the highest duration if it never will.
func (s *Set) Due() time.Duration { return s.due }

// Revisions returns a number that changes whenever the revision of a keyspace does.
func (s *Set) Revisions() uint64 { return s.revisions }

// EndBatch must be called once the engine has the writes of the current batch.
func (s *Set) EndBatch() {
	if s.dirty {
		s.dirty = false
		for _, k := range s.all {
			k.endBatch()
			if k.replacement != nil {
				k.replacement.endBatch()
			}
		}
	}
}
