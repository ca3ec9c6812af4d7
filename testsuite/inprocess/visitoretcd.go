package inprocess

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/dialog/etcddialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/access"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// etcdVisitor calls the port of visitedKeyspace on one node, over either protocol. Its keys are
// named as in grants, which is with guardedKeys in front.
type etcdVisitor struct {
	*visitor
	port etcdtest.Client
}

func connectEtcd(v *visitor) ([]action, error) {
	if v.hasPassword() {
		v.who.Secret = ""
	}
	if err := v.install(); err != nil {
		return nil, err
	}
	if v.who.Secret != "" && v.tour == nil && v.random.IntN(10) == 0 {
		v.who = access.Principal{} // it has neither a certificate nor a token
	}
	e := &etcdVisitor{v, dialEtcd(v.node.keyspaceAddress(visitedKeyspace), v.machine.Dial)}
	e.port.Token = v.who.Secret
	v.hostPut = e.putAsOperator
	v.closeOnLeaving(func() error {
		e.port.Close()
		return nil
	})
	return slices.Concat(
		actionsOf(etcdOperations, e.single), actionsOf(etcdOperations, e.txn),
		actionsOf(rangeForms, e.list), actionsOf(rangeForms, e.compare), actionsOf(rangeForms, e.deleteRange),
		actionsOf(etcdLeaseCalls, e.useLease), actionsOf(etcdPlainCalls, e.plain), actionsOf(etcdLockCalls, e.useLock),
		v.watchActions("etcd's Watch", e.follow), []action{{do: e.logIn}},
	), nil
}

func keyInKeyspace(granted string) []byte { return []byte(strings.TrimPrefix(granted, guardedKeys)) }

// inKeyspace returns the part of a range that is in the keyspace, and the prefix of its keys.
func (r keyRange) inKeyspace() (key, end []byte, within string) {
	key, end = []byte{0}, []byte{0}
	if from := max(r.prefix, r.start); from > guardedKeys {
		key = keyInKeyspace(from)
	}
	if to := min(endOf(cmp.Or(r.prefix, guardedKeys)), cmp.Or(r.end, "\xff")); to < endOf(guardedKeys) {
		end = keyInKeyspace(to)
	}
	return key, end, cmp.Or(r.within, guardedKeys)
}

func (e *etcdVisitor) send(ctx context.Context, m etcdtest.Method, req proto.Message, needs ...access.Need) {
	port := e.port
	port.JSON = m.Path != "" && e.random.IntN(3) == 0
	err := e.call(fmt.Sprintf("etcd's %s of {%v} (JSON: %t)", m.Name, req, port.JSON), func(*guardedCall) error {
		err := port.Call(ctx, m, req, &etcdpb.Empty{})
		e.run.noteEtcdCall(m, port.JSON, err == nil)
		if status.Code(err) == codes.OutOfRange || strings.HasPrefix(status.Convert(err).Message(), "election:") {
			return nil // The keyspace has seen the call.
		}
		return err
	}, needs...)
	if admissionOf(err) == denied {
		e.run.Count("etcd calls denied", 1)
	}
}

// etcdOperation builds an operation on a key.
type etcdOperation struct {
	need access.Permission
	on   func(key []byte) *etcdpb.RequestOp
}

var etcdOperations = []etcdOperation{
	{access.Read, func(key []byte) *etcdpb.RequestOp {
		return &etcdpb.RequestOp{RequestRange: &etcdpb.RangeRequest{Key: key}}
	}},
	{access.Write, func(key []byte) *etcdpb.RequestOp {
		return &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: key}}
	}},
	{access.ReadWrite, func(key []byte) *etcdpb.RequestOp {
		return &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: key, PrevKv: true}}
	}},
	{access.Write, func(key []byte) *etcdpb.RequestOp {
		return &etcdpb.RequestOp{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: key}}
	}},
	{access.ReadWrite, func(key []byte) *etcdpb.RequestOp {
		return &etcdpb.RequestOp{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: key, PrevKv: true}}
	}},
}

func (e *etcdVisitor) withKey(form etcdOperation) (*etcdpb.RequestOp, access.Need) {
	key := e.key(form.need)
	return form.on(keyInKeyspace(key)), access.Need{Permission: form.need, Key: key}
}

// single executes an operation with the method that is meant for it.
func (e *etcdVisitor) single(ctx context.Context, form etcdOperation) {
	op, need := e.withKey(form)
	if op.RequestRange != nil {
		e.send(ctx, etcdtest.Range, op.RequestRange, need)
		return
	}
	m, req, _ := etcddialog.Request{Command: &etcdpb.Command{Op: op}}.Call()
	e.send(ctx, m, req, need)
}

// txn executes an operation together with another one.
func (e *etcdVisitor) txn(ctx context.Context, form etcdOperation) {
	first, firstNeed := e.withKey(form)
	second, secondNeed := e.withKey(plan.Pick(e.random, etcdOperations...))
	e.send(ctx, etcdtest.Txn, e.scatter(first, second), firstNeed, secondNeed)
}

// scatter returns a transaction that has the operations in any branch and at any depth.
func (e *etcdVisitor) scatter(ops ...*etcdpb.RequestOp) *etcdpb.TxnRequest {
	txn := &etcdpb.TxnRequest{}
	for _, op := range ops {
		if e.random.IntN(3) == 0 {
			op = &etcdpb.RequestOp{RequestTxn: e.scatter(op)}
		}
		branch := plan.Pick(e.random, &txn.Success, &txn.Failure)
		*branch = append(*branch, op)
	}
	return txn
}

func (e *etcdVisitor) list(ctx context.Context, form rangeForm) {
	key, end, within := e.keyRange(form, access.Read).inKeyspace()
	req := &etcdpb.RangeRequest{Key: key, RangeEnd: end, Limit: 1, CountOnly: e.random.IntN(4) == 0}
	if e.random.IntN(3) == 0 {
		e.send(ctx, etcdtest.Txn, e.scatter(&etcdpb.RequestOp{RequestRange: req}), mayRead(within))
		return
	}
	e.send(ctx, plan.Pick(e.random, etcdtest.Range, etcdtest.RangeStream), req, mayRead(within))
}

// compare tests a condition, whose result reveals something about its keys.
func (e *etcdVisitor) compare(ctx context.Context, form rangeForm) {
	key, end, within := e.keyRange(form, access.Read).inKeyspace()
	txn := &etcdpb.TxnRequest{Compare: []*etcdpb.Compare{{Key: key, RangeEnd: end}}}
	e.send(ctx, etcdtest.Txn, plan.Pick(e.random, txn, e.scatter(&etcdpb.RequestOp{RequestTxn: txn})), mayRead(within))
}

// deleteRange deletes nothing, since other checks rely on the keys. A deletion that may be allowed
// is in the branch that is not executed.
func (e *etcdVisitor) deleteRange(ctx context.Context, form rangeForm) {
	key, end, within := e.keyRange(form, access.Write).inKeyspace()
	req := &etcdpb.DeleteRangeRequest{Key: key, RangeEnd: end}
	if e.certainlyLacks(mayWrite(within)) {
		e.send(ctx, etcdtest.DeleteRange, req, mayWrite(within))
		return
	}
	e.send(ctx, etcdtest.Txn, &etcdpb.TxnRequest{Failure: []*etcdpb.RequestOp{{RequestDeleteRange: req}}}, mayWrite(within))
}

var etcdLeaseCalls = []etcdtest.Method{etcdtest.TimeToLive, etcdtest.KeepAlive, etcdtest.Revoke, etcdtest.Put, etcdtest.Txn}

// useLease uses a lease to which another client has attached two keys.
func (e *etcdVisitor) useLease(ctx context.Context, m etcdtest.Method) {
	required := access.Write
	if m == etcdtest.TimeToLive {
		required = access.Read
	}
	id := e.keys.Add(1)
	attach := &etcdpb.TxnRequest{}
	var needs []access.Need
	for range 2 {
		zone := e.zone("", required)
		put := &etcdpb.PutRequest{Key: keyInKeyspace(fmt.Sprint(zone, e.keys.Add(1))), Lease: id}
		attach.Success = append(attach.Success, &etcdpb.RequestOp{RequestPut: put})
		needs = append(needs, access.Need{Permission: required, Key: zone})
	}
	operator := e.keyspace[e.node.Number-1]
	if operator.Call(ctx, etcdtest.Grant, &etcdpb.LeaseGrantRequest{ID: id, TTL: lastingTTL}, &etcdpb.Empty{}) != nil {
		return
	}
	if operator.Call(ctx, etcdtest.Txn, attach, &etcdpb.Empty{}) != nil {
		return
	}
	if m != etcdtest.Put && m != etcdtest.Txn {
		e.send(ctx, m, &etcdpb.LeaseRequest{ID: id, Keys: m == etcdtest.TimeToLive}, needs...)
		return
	}
	key := e.key(access.Write)
	put := &etcdpb.PutRequest{Key: keyInKeyspace(key), Lease: id}
	var req proto.Message = put
	if m == etcdtest.Txn {
		req = e.scatter(&etcdpb.RequestOp{RequestPut: put})
	}
	e.send(ctx, m, req, append(needs, mayWrite(key))...)
}

var etcdLockCalls = []etcdtest.Method{etcdtest.Lock, etcdtest.Unlock, etcdtest.Campaign, etcdtest.Proclaim, etcdtest.Resign, etcdtest.Leader}

// useLock calls the service Lock or Election with a new name, so that it does not have to wait.
func (e *etcdVisitor) useLock(ctx context.Context, m etcdtest.Method) {
	required := access.ReadWrite
	switch m {
	case etcdtest.Unlock:
		required = access.Write
	case etcdtest.Leader:
		required = access.Read
	}
	name := e.key(required)
	// The requests of Lock and Campaign begin with the same field as this one.
	var req proto.Message = &etcdpb.LeaderRequest{Name: keyInKeyspace(name)}
	switch m {
	case etcdtest.Unlock:
		req = &etcdpb.UnlockRequest{Key: keyInKeyspace(name)}
	case etcdtest.Proclaim, etcdtest.Resign:
		req = &etcdpb.ResignRequest{Leader: &etcdpb.LeaderKey{Key: keyInKeyspace(name), Rev: 1}}
	}
	e.send(ctx, m, req, access.Need{Permission: required, Key: name})
}

// etcdPlainCall is a call that names no key.
type etcdPlainCall struct {
	method etcdtest.Method
	req    proto.Message
	needs  []access.Need
}

func mayUseKeyspace(p access.Permission) []access.Need {
	return []access.Need{{Permission: p, Key: guardedKeys, Any: true}}
}

var etcdPlainCalls = []etcdPlainCall{
	{etcdtest.Compact, &etcdpb.CompactionRequest{Revision: 1}, []access.Need{mayWrite(guardedKeys)}},
	{etcdtest.Leases, &etcdpb.Empty{}, []access.Need{mayRead(guardedKeys)}},
	{etcdtest.Snapshot, &etcdpb.Empty{}, []access.Need{mayRead(guardedKeys)}},
	{etcdtest.Grant, &etcdpb.LeaseGrantRequest{TTL: lastingTTL}, mayUseKeyspace(access.ReadWrite)},
	{etcdtest.Txn, &etcdpb.TxnRequest{}, mayUseKeyspace(access.ReadWrite)},
	{etcdtest.Status, &etcdpb.Empty{}, mayUseKeyspace(access.ReadWrite)},
	{etcdtest.Alarm, &etcdpb.Empty{}, mayUseKeyspace(access.ReadWrite)},
	{etcdtest.Defragment, &etcdpb.Empty{}, mayUseKeyspace(access.ReadWrite)},
	{etcdtest.AuthStatus, &etcdpb.Empty{}, mayUseKeyspace(access.ReadWrite)},
	{etcdtest.MemberList, &etcdpb.Empty{}, nil},
}

func (e *etcdVisitor) plain(ctx context.Context, c etcdPlainCall) {
	e.send(ctx, c.method, c.req, c.needs...)
}

// logIn sends a token as a password.
func (e *etcdVisitor) logIn(ctx context.Context) {
	if e.who.Secret != "" && e.who.Role == access.User {
		req := &etcdpb.AuthenticateRequest{Name: e.who.Name.Name, Password: e.who.Secret}
		e.send(ctx, etcdtest.Authenticate, req, access.Need{Permission: access.LogIn})
	}
}

// follow has a watch for each key, or one for the prefix. A denial cancels a watch, and leaves its
// stream open.
func (e *etcdVisitor) follow(ctx context.Context, c *guardedCall, spec watchSpec) {
	var requests []proto.Message
	for _, key := range spec.keys {
		requests = append(requests, &etcdpb.WatchRequest{CreateRequest: &etcdpb.WatchCreateRequest{Key: keyInKeyspace(string(key))}})
	}
	if requests == nil {
		key, end, within := keyRange{prefix: string(spec.prefix), within: string(spec.prefix)}.inKeyspace()
		requests = append(requests, &etcdpb.WatchRequest{CreateRequest: &etcdpb.WatchCreateRequest{Key: key, RangeEnd: end}})
		c.needs = []access.Need{mayRead(within)}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	port := e.port
	port.JSON = spec.state // These watches have no initial state, so that draw is free.
	next, err := port.Open(ctx, etcdtest.Watch, requests...)
	for created := 0; err == nil; {
		resp := &etcdpb.WatchResponse{}
		err = next(resp)
		switch {
		case strings.HasSuffix(resp.CancelReason, "permission denied"):
			err = status.Error(codes.PermissionDenied, resp.CancelReason)
		case resp.Created && !resp.Canceled:
			created++
			if created == len(requests) {
				e.judge(c, admitted)
			}
		}
		for _, event := range resp.Events {
			e.received(c, []byte(guardedKeys+string(event.Kv.Key)))
		}
	}
	e.judge(c, admissionOf(err))
}

// putAsOperator writes a key for a watch of the visitor.
func (e *etcdVisitor) putAsOperator(ctx context.Context, key string) error {
	return e.keyspace[e.node.Number-1].Call(ctx, etcdtest.Put, &etcdpb.PutRequest{Key: keyInKeyspace(key)}, &etcdpb.Empty{})
}

// visitedEtcdKeys returns the keys of visitedKeyspace, as grants name them.
func (p *permissions) visitedEtcdKeys(ctx context.Context) (keys []string, err error) {
	// A restored keyspace has the keys of another run's visitors.
	if !p.run.upgraded.Load() || p.run.restore != nil {
		return nil, nil
	}
	// A transaction reads the range at once, however small the pages are.
	req := &etcdpb.TxnRequest{Success: []*etcdpb.RequestOp{{RequestRange: allEtcdKeys()}}}
	resp := &etcdpb.TxnResponse{}
	if err := p.keyspace.insist(ctx, etcdtest.Txn, req, resp); err != nil {
		return nil, fmt.Errorf("reading the keyspace: %w", err)
	}
	for _, kv := range resp.Responses[0].ResponseRange.Kvs {
		keys = append(keys, guardedKeys+string(kv.Key))
	}
	return keys, nil
}
