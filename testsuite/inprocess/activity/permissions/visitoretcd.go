package permissions

import (
	"context"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/etcdapi"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/permissions/access"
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
	if v.who.Secret != "" && v.random.IntN(10) == 0 {
		v.who = access.Principal{} // it has neither a certificate nor a token
	}
	e := &etcdVisitor{v, inprocess.DialEtcd(v.node.KeyspaceAddress(visitedKeyspace), v.machine.Dial)}
	e.port.Token = v.who.Secret
	v.closeOnLeaving(func() error {
		e.port.Close()
		return nil
	})
	return []action{e.get, e.put, e.put, e.ask, e.logIn, v.watch("etcd's Watch", e.follow)}, nil
}

func keyInKeyspace(granted string) []byte { return []byte(strings.TrimPrefix(granted, guardedKeys)) }

func (e *etcdVisitor) send(ctx context.Context, m etcdtest.Method, req proto.Message, needs ...access.Need) {
	port := e.port
	port.JSON = m.Path != "" && e.random.IntN(3) == 0
	err := e.call(fmt.Sprintf("etcd's %s of {%v} (JSON: %t)", m.Name, req, port.JSON), func(*guardedCall) error {
		err := port.Call(ctx, m, req, &etcdpb.Empty{})
		e.run.NoteEtcdCall(m, port.JSON, err == nil)
		return err
	}, needs...)
	if admissionOf(err) == denied {
		e.run.Count("etcd calls denied", 1)
	}
}

func (e *etcdVisitor) get(ctx context.Context) {
	key := e.key(access.Read)
	e.send(ctx, etcdtest.Range, &etcdpb.RangeRequest{Key: keyInKeyspace(key)}, mayRead(key))
}

func (e *etcdVisitor) put(ctx context.Context) {
	key := e.key(access.Write)
	e.send(ctx, etcdtest.Put, &etcdpb.PutRequest{Key: keyInKeyspace(key)}, mayWrite(key))
}

// ask makes a call that needs any permission for some key of the keyspace, and one that needs none.
func (e *etcdVisitor) ask(ctx context.Context) {
	method := plan.Pick(e.random, etcdtest.Status, etcdtest.Alarm, etcdtest.Defragment, etcdtest.AuthStatus, etcdtest.Txn)
	e.send(ctx, method, &etcdpb.Empty{}, access.Need{Permission: access.ReadWrite, Key: guardedKeys, Any: true})
	e.send(ctx, etcdtest.MemberList, &etcdpb.Empty{})
}

// logIn sends a token as a password.
func (e *etcdVisitor) logIn(ctx context.Context) {
	if e.who.Secret != "" && e.who.Role == access.User {
		req := &etcdpb.AuthenticateRequest{Name: e.who.Name.Name, Password: e.who.Secret}
		e.send(ctx, etcdtest.Authenticate, req, access.Need{Permission: access.LogIn})
	}
}

// follow watches a prefix. A denial cancels the watch, and leaves its stream open.
func (e *etcdVisitor) follow(ctx context.Context, c *guardedCall, prefix []byte) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	create := &etcdpb.WatchCreateRequest{Key: keyInKeyspace(string(prefix)), RangeEnd: keyInKeyspace(dialog.PrefixEnd(string(prefix)))}
	next, err := e.port.Open(ctx, etcdtest.Watch, &etcdpb.WatchRequest{CreateRequest: create})
	for err == nil {
		resp := &etcdpb.WatchResponse{}
		err = next(resp)
		switch {
		case strings.HasSuffix(resp.CancelReason, "permission denied"):
			err = status.Error(codes.PermissionDenied, resp.CancelReason)
		case resp.Created && !resp.Canceled:
			e.judge(c, admitted)
		}
		for _, event := range resp.Events {
			e.received(c, []byte(guardedKeys+string(event.Kv.Key)))
		}
	}
	e.judge(c, admissionOf(err))
}

// visitedEtcdKeys returns the keys of visitedKeyspace, as grants name them.
func (p *permissions) visitedEtcdKeys(ctx context.Context) (keys []string, err error) {
	// A restored keyspace has the keys of another run's visitors.
	if !p.run.Upgraded() || p.run.BeginsWithRestore() {
		return nil, nil
	}
	// A transaction reads the range at once, however small the pages are.
	req := &etcdpb.TxnRequest{Success: []*etcdpb.RequestOp{{RequestRange: etcdapi.AllKeys()}}}
	resp := &etcdpb.TxnResponse{}
	if err := p.keyspace.Insist(ctx, etcdtest.Txn, req, resp); err != nil {
		return nil, fmt.Errorf("reading the keyspace: %w", err)
	}
	for _, kv := range resp.Responses[0].ResponseRange.Kvs {
		keys = append(keys, guardedKeys+string(kv.Key))
	}
	return keys, nil
}
