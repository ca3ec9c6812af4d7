package inprocess

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/access"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// visitor is a client that makes random calls over one connection, whatever its permissions are.
type visitor struct {
	*permissions
	random *rand.Rand
	who    access.Principal
	// machine has the certificate, or only the CA if the visitor has a secret.
	machine   *Client
	tokenFile string
	// node is the node that it calls, or nil if its client chooses the nodes.
	node *Node
	// connected is set for clients that may remember a rejected connection.
	connected *access.Mark
	// lasts ends when the visitor leaves, and background has its watches.
	lasts      context.Context
	leave      context.CancelFunc
	background sync.WaitGroup
	watching   bool
	// flaw counts down the permissions that the current action needs. The visitor tries to lack the
	// one at which it reaches 0, and to have all others.
	flaw int
	// tour is nil unless the visitor is part of a tour. It then calls arrived when it waits for a
	// withdrawal.
	tour    *tour
	arrived func()
	// hostPut writes a key that the visitor can watch. It is nil if Store does that.
	hostPut func(ctx context.Context, key string) error
}

// action is one kind of call, with one way to name its keys.
type action struct {
	do func(context.Context)
	// waits is set if the action relies on a permission while it calls awaitWithdrawal.
	waits bool
	// shares is set if the action leaves something behind, and uses what another client has left.
	shares bool
}

// actionsOf returns a plain action for each of the forms of a call.
func actionsOf[F any](forms []F, do func(context.Context, F)) (actions []action) {
	for _, form := range forms {
		actions = append(actions, action{do: func(ctx context.Context) { do(ctx, form) }})
	}
	return actions
}

func waitingActions(actions []action) []action {
	return slices.DeleteFunc(slices.Clone(actions), func(a action) bool { return !a.waits })
}

// frontEnd connects a visitor, and returns its actions, which are the same for all visitors. The
// connection must close when visitor.lasts ends.
type frontEnd func(*visitor) ([]action, error)

// frontEnds are those that share the store's own keys. connectEtcd is the only other one.
var frontEnds = []frontEnd{connectGo, connectGRPC, connectRedis, connectStore}

// visit lets a new visitor make some calls.
func (p *permissions) visit(ctx context.Context, s *rand.Rand, connect frontEnd, n *Node, calls int, pause time.Duration) {
	if n.Server() == nil {
		return
	}
	v := &visitor{permissions: p, random: s, node: n, who: access.Principal{Name: plan.Pick(s, visitorNames...)}}
	p.locked(func() {
		if len(p.secrets) > 0 && s.IntN(2) == 0 { // one of the newest secrets, which may be invalid by now
			v.who = plan.Pick(s, p.secrets[max(0, len(p.secrets)-3):]...)
		}
	})
	v.lasts, v.leave = context.WithCancel(ctx)
	defer v.depart()
	actions, err := connect(v)
	waiting := waitingActions(actions)
	for ; err == nil && calls > 0 && sleep.For(v.lasts, time.Duration(s.Int64N(int64(2*pause)+1))); calls-- {
		attempt, cancel := context.WithTimeout(v.lasts, 100*time.Millisecond+p.run.Plan.Settings.ElectionTimeout)
		v.flaw = s.IntN(4)
		plan.Pick(s, plan.Pick(s, actions, actions, actions, waiting)...).do(attempt)
		cancel()
		p.locked(func() {
			if !p.line.Newest().Allows(v.who, access.Need{}) { // the calls of a client without access are all alike
				calls -= 3
			}
		})
	}
}

// depart ends the visit, and waits until the visitor's connection and watches are closed.
func (v *visitor) depart() {
	v.leave()
	v.background.Wait()
}

func (v *visitor) hasPassword() bool { return passwordHashes[v.who.Secret] != nil }

// install puts the visitor's credentials on a machine.
func (v *visitor) install() error {
	c := v.run.Cluster
	v.machine = &Client{Net: v.run.Operator.Net, cluster: c}
	var err error
	if v.who.Secret == "" {
		v.machine.TLSDir = c.PKI.Dir(secure.Role(v.who.Role), v.who.Name.Name)
	} else {
		token := v.who.Secret
		if v.hasPassword() { // the file is only needed to load a directory without a certificate
			token = secure.NewToken(c.Name)
		}
		v.machine.TLSDir = v.run.TempDir()
		v.tokenFile = filepath.Join(v.machine.TLSDir, "token")
		err = errors.Join(os.WriteFile(filepath.Join(v.machine.TLSDir, secure.CAFile), c.PKI.CA.Certificate, 0o600),
			os.WriteFile(v.tokenFile, []byte(token+"\n"), 0o600))
	}
	v.machine.secure = sync.OnceValues(func() (*dial.Secure, error) {
		credentials, err := secure.LoadClient(v.machine.TLSDir, v.tokenFile)
		return &dial.Secure{Credentials: credentials}, err
	})
	return err
}

// closeOnLeaving closes a connection when the visitor leaves.
func (v *visitor) closeOnLeaving(closeIt func() error) {
	v.background.Go(func() {
		<-v.lasts.Done()
		_ = closeIt() // nothing that was sent still matters
	})
}

// begin records the beginning of a call. The call is the only one that may write the keys for which
// it needs the permission to write.
func (v *visitor) begin(what string, needs ...access.Need) *guardedCall {
	c := &guardedCall{what: what, who: v.who, needs: needs, connected: v.connected}
	if v.node != nil {
		c.node = v.node.Number
	}
	v.locked(func() {
		c.began = v.line.Mark()
		for _, n := range needs {
			if n.Permission&access.Write != 0 {
				v.writes[n.Key] = c
			}
		}
	})
	return c
}

// call makes a gRPC call or a call of the Go client, and checks whether it was allowed.
func (v *visitor) call(what string, do func(*guardedCall) error, needs ...access.Need) error {
	c := v.begin(what, needs...)
	err := do(c)
	v.judge(c, admissionOf(err))
	return err
}

func admissionOf(err error) admission {
	switch code := status.Code(err); {
	case err == nil:
		return admitted
	case errors.Is(err, client.ErrAccessDenied) && errors.Is(err, client.ErrOutcomeUnknown):
		return deniedRetry
	case errors.Is(err, client.ErrAccessDenied):
		return denied
	case errors.As(err, new(*client.Error)): // its cause may be the status of an earlier attempt
	case code == codes.PermissionDenied, code == codes.Unauthenticated:
		return denied
	}
	return undetermined
}

// leftBehind is something that only the client that created it may use, such as a session.
type leftBehind struct {
	owner access.Name
	node  *Node
	value any
}

// leaveBehind offers something to the other visitors.
func (v *visitor) leaveBehind(kind string, value any) {
	v.locked(func() { v.left[kind] = leftBehind{v.who.Name, v.node, value} })
}

// foreign returns the last thing of a kind that was left behind, unless it is the visitor's own.
func (v *visitor) foreign(kind string) (thing leftBehind, found bool) {
	v.locked(func() { thing, found = v.left[kind] })
	return thing, found && thing.owner != v.who.Name
}

// leaves reports whether the visitor may use what a limit bounds. A small limit leaves only room
// for the plan's own clients, which have finished before a tour.
func (v *visitor) leaves(name limit.Name) bool { return v.run.Plan.Limits[name] == 0 || v.tour != nil }

// watchSpec is what a visitor watches.
type watchSpec struct {
	keys   [][]byte
	prefix []byte
	state  bool
}

// watchActions returns the actions that start a watch, which follow runs until its context ends.
func (v *visitor) watchActions(what string, follow func(context.Context, *guardedCall, watchSpec)) []action {
	actions := actionsOf(append([]prefixForm{nil}, prefixForms...), func(ctx context.Context, form prefixForm) {
		if !v.watching && v.leaves(limit.Watches) {
			v.watch(ctx, what, form, follow)
		}
	})
	actions[0].waits, actions[1].waits = true, true
	return actions
}

// watch watches a prefix, or two keys if form is nil. Outside a tour it is the visitor's only
// watch.
func (v *visitor) watch(ctx context.Context, what string, form prefixForm, follow func(context.Context, *guardedCall, watchSpec)) {
	var spec watchSpec
	var needs []access.Need
	var key string
	if form == nil {
		key = v.key(access.Read)
		if v.tour == nil { // a key that may soon be written
			key = fmt.Sprint(v.zone("", access.Read), v.keys.Load()+5)
		}
		needs = []access.Need{mayRead(key), mayRead(v.key(access.Read))}
		spec.keys = [][]byte{[]byte(needs[0].Key), []byte(needs[1].Key)}
	} else {
		zone := v.zone("", access.Read)
		key, spec.prefix = fmt.Sprint(zone, v.keys.Add(1)), []byte(form(zone))
		needs = []access.Need{mayRead(form(zone))}
	}
	spec.state = needs[0].Key != "" && v.random.IntN(2) == 0
	c := v.begin(what, needs...)
	c.isWatch = true
	if v.tour != nil {
		v.tour.watch(ctx, v, key, func(ctx context.Context) { follow(ctx, c, spec) })
		return
	}
	v.watching = true
	v.background.Go(func() { follow(v.lasts, c, spec) })
	if v.awaitWithdrawal(needs[0]) { // other visitors write keys meanwhile
		sleep.For(v.lasts, v.run.Plan.HealAt/20)
	}
}
