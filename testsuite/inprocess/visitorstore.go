package inprocess

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/access"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// storeVisitor calls the Store service of one node.
type storeVisitor struct {
	*visitor
	store storepb.StoreClient
}

func newStoreVisitor(v *visitor) (*storeVisitor, error) {
	conn, err := v.dialGRPC()
	if err != nil {
		return nil, err
	}
	return &storeVisitor{v, storepb.NewStoreClient(conn)}, nil
}

func connectStore(v *visitor) ([]action, error) {
	s, err := newStoreVisitor(v)
	if err != nil {
		return nil, err
	}
	return slices.Concat(
		actionsOf(storeOperations, s.single), actionsOf(storeOperations, s.txn), actionsOf(storeConditions, s.conditional),
		actionsOf(rangeForms, s.list), actionsOf(rangeForms, s.listAfter), actionsOf(rangeForms, s.deleteRange),
		v.watchActions("Store.Watch", s.follow),
		[]action{
			{do: s.ownLease, waits: true},
			{do: s.foreignLease, shares: true},
			{do: s.lock},
			{do: s.unlock},
			{do: s.getLock},
			{do: s.awaitLock, waits: true},
		},
	), nil
}

// storeOperation builds an operation on a key.
type storeOperation struct {
	need access.Permission
	on   func(key []byte) *storepb.Operation
}

func putOperation(in *storepb.PutRequest) *storepb.Operation {
	in.Value = guardedValue
	return &storepb.Operation{Request: &storepb.Operation_Put{Put: in}}
}

var storeOperations = []storeOperation{
	{access.Write, func(key []byte) *storepb.Operation { return putOperation(&storepb.PutRequest{Key: key}) }},
	{access.Write, func(key []byte) *storepb.Operation {
		return putOperation(&storepb.PutRequest{Key: key, TtlMs: 3_600_000})
	}},
	{access.Write, func(key []byte) *storepb.Operation { return putOperation(&storepb.PutRequest{Key: key, KeepTtl: true}) }},
	{access.Write, func(key []byte) *storepb.Operation {
		return &storepb.Operation{Request: &storepb.Operation_Delete{Delete: &storepb.DeleteRequest{Key: key}}}
	}},
	{access.Read, func(key []byte) *storepb.Operation {
		return &storepb.Operation{Request: &storepb.Operation_Get{Get: &storepb.GetRequest{Key: key}}}
	}},
	{access.Read, func(key []byte) *storepb.Operation {
		return &storepb.Operation{Request: &storepb.Operation_GetTtl{GetTtl: &storepb.GetTTLRequest{Key: key}}}
	}},
	{access.ReadWrite, func(key []byte) *storepb.Operation {
		return &storepb.Operation{Request: &storepb.Operation_Increment{Increment: &storepb.IncrementRequest{Key: key, Delta: 1}}}
	}},
	{access.ReadWrite, func(key []byte) *storepb.Operation {
		return &storepb.Operation{Request: &storepb.Operation_SetTtl{SetTtl: &storepb.SetTTLRequest{Key: key, TtlMs: 3_600_000}}}
	}},
}

// storeConditions are conditions without their key.
var storeConditions = []*storepb.Condition{
	{Expect: &storepb.Condition_Absent{Absent: true}},
	{Expect: &storepb.Condition_Version{Version: 1}},
	{Expect: &storepb.Condition_Value{Value: guardedValue}},
}

func (s *storeVisitor) withKey(form storeOperation) (*storepb.Operation, access.Need) {
	key := s.key(form.need)
	return form.on([]byte(key)), access.Need{Permission: form.need, Key: key}
}

// single executes an operation with the method that is meant for it.
func (s *storeVisitor) single(ctx context.Context, form storeOperation) {
	op, need := s.withKey(form)
	_ = s.call(fmt.Sprintf("Store's method for {%v}", op), func(*guardedCall) error {
		switch {
		case op.GetPut() != nil:
			return errorOf(s.store.Put(ctx, op.GetPut()))
		case op.GetDelete() != nil:
			return errorOf(s.store.Delete(ctx, op.GetDelete()))
		case op.GetGet() != nil:
			return errorOf(s.store.Get(ctx, op.GetGet()))
		case op.GetGetTtl() != nil:
			return errorOf(s.store.GetTTL(ctx, op.GetGetTtl()))
		case op.GetIncrement() != nil:
			return errorOf(s.store.Increment(ctx, op.GetIncrement()))
		}
		return errorOf(s.store.SetTTL(ctx, op.GetSetTtl()))
	}, need)
}

func (s *storeVisitor) sendTxn(ctx context.Context, req *storepb.TxnRequest, needs ...access.Need) {
	_ = s.call(fmt.Sprintf("Store.Txn of {%v}", req), func(*guardedCall) error { return errorOf(s.store.Txn(ctx, req)) }, needs...)
}

// txn executes an operation and then another one.
func (s *storeVisitor) txn(ctx context.Context, form storeOperation) {
	first, firstNeed := s.withKey(form)
	second, secondNeed := s.withKey(plan.Pick(s.random, storeOperations...))
	s.sendTxn(ctx, &storepb.TxnRequest{Operations: []*storepb.Operation{first, second}}, firstNeed, secondNeed)
}

// conditional tests a condition, whose result reveals something about its key, and usually writes.
func (s *storeVisitor) conditional(ctx context.Context, form *storepb.Condition) {
	key := s.key(access.Read)
	req, needs := &storepb.TxnRequest{Conditions: []*storepb.Condition{{Key: []byte(key), Expect: form.Expect}}}, []access.Need{mayRead(key)}
	if s.random.IntN(3) > 0 {
		put, need := s.withKey(storeOperations[0])
		req.Operations, needs = []*storepb.Operation{put}, append(needs, need)
	}
	s.sendTxn(ctx, req, needs...)
}

func (s *storeVisitor) list(ctx context.Context, form rangeForm) {
	r := s.keyRange(form, access.Read)
	s.sendList(ctx, r, &storepb.ListRequest{Start: []byte(r.start), End: []byte(r.end), Reverse: s.random.IntN(2) == 0})
}

// listAfter gives one bound of a range as the key after which the list continues, or continues
// after a key that is outside the range.
func (s *storeVisitor) listAfter(ctx context.Context, form rangeForm) {
	r := s.keyRange(form, access.Read)
	start, end := []byte(r.start), []byte(r.end)
	s.sendList(ctx, r, plan.Pick(s.random,
		&storepb.ListRequest{After: start, End: end}, &storepb.ListRequest{Start: start, After: end, Reverse: true},
		&storepb.ListRequest{Start: start, End: end, After: []byte("a")}, &storepb.ListRequest{Start: start, End: end, After: []byte("z"), Reverse: true},
	))
}

func (s *storeVisitor) sendList(ctx context.Context, r keyRange, req *storepb.ListRequest) {
	req.Prefix, req.Limit, req.CountOnly = []byte(r.prefix), 3, s.random.IntN(4) == 0
	_ = s.call(fmt.Sprintf("Store.List of {%v}", req), func(c *guardedCall) error {
		resp, err := s.store.List(ctx, req)
		for _, e := range resp.GetEntries() {
			s.received(c, e.Key)
		}
		return err
	}, mayRead(r.within))
}

func (s *storeVisitor) deleteRange(ctx context.Context, form rangeForm) {
	r, _ := s.doomedRange(form)
	req := &storepb.DeleteRangeRequest{Prefix: []byte(r.prefix), Start: []byte(r.start), End: []byte(r.end), AllKeys: r == keyRange{}}
	_ = s.call(fmt.Sprintf("Store.DeleteRange of {%v}", req), func(*guardedCall) error { return errorOf(s.store.DeleteRange(ctx, req)) }, mayUpdate(r.within))
}

func (s *storeVisitor) follow(ctx context.Context, c *guardedCall, spec watchSpec) {
	stream, err := s.store.Watch(ctx, &storepb.WatchRequest{Keys: spec.keys, Prefix: spec.prefix, InitialState: spec.state})
	followStream(s.visitor, c, stream, err, (*storepb.WatchResponse).GetEvents)
}

var mayLease = access.Need{Permission: access.Leases}

// grant returns a new lease, or "".
func (s *storeVisitor) grant(ctx context.Context, ttl time.Duration) (lease string) {
	if s.leaves(limit.Leases) {
		_ = s.call("Store.GrantLease", func(*guardedCall) error {
			resp, err := s.store.GrantLease(ctx, &storepb.GrantLeaseRequest{TtlMs: uint64(ttl.Milliseconds())})
			lease = resp.GetLease()
			return err
		}, mayLease)
	}
	return lease
}

// useLease calls a method with a lease. do reports whether the lease was found: nobody needs a
// permission for one that has ended. The call may also need the permissions that the lease has
// used.
func (s *storeVisitor) useLease(what string, used, needs []access.Need, do func() (found bool, err error)) {
	c := s.begin(what, needs...)
	c.mayNeed = used
	if found, err := do(); found || err != nil {
		s.judge(c, admissionOf(err))
	}
}

// manageLease reads, renews and revokes a lease.
func (s *storeVisitor) manageLease(ctx context.Context, whose, lease string, used []access.Need, needs ...access.Need) {
	s.useLease("Store.GetLease of "+whose, used, needs, func() (bool, error) {
		resp, err := s.store.GetLease(ctx, &storepb.GetLeaseRequest{Lease: lease})
		return resp.GetFound(), err
	})
	s.useLease("Store.KeepAlive of "+whose, used, needs, func() (bool, error) {
		return true, errorOf(s.store.KeepAlive(ctx, &storepb.KeepAliveRequest{Lease: lease}))
	})
	s.useLease("Store.RevokeLease of "+whose, used, needs, func() (bool, error) {
		resp, err := s.store.RevokeLease(ctx, &storepb.RevokeLeaseRequest{Lease: lease})
		return resp.GetFound(), err
	})
}

// putWithLease puts a key, alone or in a transaction, and returns the permission that this needed.
func (s *storeVisitor) putWithLease(ctx context.Context, whose, lease string, needs ...access.Need) access.Need {
	key := s.key(access.ReadWrite)
	op := putOperation(&storepb.PutRequest{Key: []byte(key), Lease: lease})
	s.useLease("a put with "+whose, nil, append(needs, mayUpdate(key)), func() (bool, error) {
		if s.random.IntN(2) == 0 {
			return true, errorOf(s.store.Put(ctx, op.GetPut()))
		}
		return true, errorOf(s.store.Txn(ctx, &storepb.TxnRequest{Operations: []*storepb.Operation{op}}))
	})
	return mayUpdate(key)
}

func (s *storeVisitor) ownLease(ctx context.Context) {
	if lease := s.grant(ctx, visitorTTL); lease != "" {
		used := s.putWithLease(ctx, "its own lease", lease, mayLease)
		s.awaitWithdrawal(used)
		s.manageLease(ctx, "its own lease", lease, []access.Need{used}, mayLease)
	}
}

// heldLock is a lock of the Store service with the lease that holds it.
type heldLock struct{ name, lease string }

// foreignLease tries all that only the owner of a lease and operators may do, and then leaves a
// lock of its own behind.
func (s *storeVisitor) foreignLease(ctx context.Context) {
	if other, found := s.foreign("lock"); found {
		const whose = "the lease of another client"
		held, operate := other.value.(heldLock), access.Need{Permission: access.Operate}
		s.putWithLease(ctx, whose, held.lease, operate)
		s.tryLock(ctx, heldLock{s.lockName(access.ReadWrite), held.lease}, operate)
		s.release(ctx, held, operate)
		s.manageLease(ctx, whose, held.lease, nil, operate)
	}
	own := heldLock{s.lockName(access.ReadWrite), s.grant(ctx, visitorTTL)}
	if own.lease != "" && s.tryLock(ctx, own) {
		s.leaveBehind("lock", own)
	}
}

// tryLock reports whether it has acquired a lock.
func (s *storeVisitor) tryLock(ctx context.Context, l heldLock, needs ...access.Need) (acquired bool) {
	_ = s.call("Store.Lock", func(*guardedCall) error {
		resp, err := s.store.Lock(ctx, &storepb.LockRequest{Name: l.name, Lease: l.lease})
		acquired = resp.GetAcquired()
		return err
	}, append(needs, mayUpdate(lockKeys(l.name)))...)
	return acquired
}

func (s *storeVisitor) release(ctx context.Context, l heldLock, needs ...access.Need) {
	s.useLease("Store.Unlock", nil, append(needs, mayUpdate(lockKeys(l.name))), func() (bool, error) {
		resp, err := s.store.Unlock(ctx, &storepb.UnlockRequest{Name: l.name, Lease: l.lease})
		return resp.GetReleased(), err
	})
}

func (s *storeVisitor) lock(ctx context.Context) {
	l := heldLock{s.lockName(access.ReadWrite), s.grant(ctx, visitorTTL)}
	if l.lease != "" && s.tryLock(ctx, l) {
		s.release(ctx, l)
	}
}

// unlock releases a lock that the lease does not hold, which needs the same permissions.
func (s *storeVisitor) unlock(ctx context.Context) {
	if l := (heldLock{s.lockName(access.ReadWrite), s.grant(ctx, visitorTTL)}); l.lease != "" {
		_ = s.call("Store.Unlock", func(*guardedCall) error {
			return errorOf(s.store.Unlock(ctx, &storepb.UnlockRequest{Name: l.name, Lease: l.lease}))
		}, mayUpdate(lockKeys(l.name)))
	}
}

func (s *storeVisitor) getLock(ctx context.Context) {
	name := s.lockName(access.Read)
	_ = s.call("Store.GetLock", func(*guardedCall) error {
		return errorOf(s.store.GetLock(ctx, &storepb.GetLockRequest{Name: name}))
	}, mayRead(lockKeys(name)))
}

// awaitLock waits for a lock that another lease holds, while the permission is withdrawn. The call
// must then end, and leave the queue. Only a tour has another client to hold the lock.
func (s *storeVisitor) awaitLock(ctx context.Context) {
	const ttl, patience = 20 * time.Second, 5 * time.Second
	if s.tour == nil || s.tour.withdrawn == nil {
		s.lock(ctx)
		return
	}
	host, name := s.tour.host, s.lockName(access.ReadWrite)
	held, lease := heldLock{name, host.grant(ctx, ttl)}, s.grant(ctx, ttl)
	if held.lease == "" || lease == "" || !host.tryLock(ctx, held) {
		return
	}
	c, ended := s.begin("a waiting Store.Lock", mayUpdate(lockKeys(name))), make(chan error, 1)
	go func() {
		ended <- errorOf(s.store.Lock(ctx, &storepb.LockRequest{Name: name, Lease: lease, Value: guardedValue, WaitMs: uint64(ttl.Milliseconds())}))
	}()
	if !s.awaitWithdrawal(c.needs[0]) {
		return
	}
	select {
	case err := <-ended:
		host.release(ctx, held)
		holder, _ := host.store.GetLock(ctx, &storepb.GetLockRequest{Name: name}) // holder is nil after an error
		s.judge(c, admissionOf(err))
		if admissionOf(err) == denied && len(holder.GetValue()) > 0 {
			s.violate("visible", "%v was denied, but it holds the lock", c)
		}
	case <-time.After(patience):
		s.violate("waiting", "%v still waits %v after it has lost the permission", c, patience)
	}
}
