package permissions

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/permissions/access"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// visitor is a client that makes random calls over one connection while its permissions change. It
// has only a few kinds of calls for each front end, because the dialogs check what each call needs.
type visitor struct {
	*permissions
	random *rand.Rand
	who    access.Principal
	// machine has the certificate, or only the CA if the visitor has a secret.
	machine *inprocess.Client
	// node is the node that it calls, or nil if its client chooses the nodes.
	node *inprocess.Node
	// connected is set for clients that may remember a rejected connection.
	connected *access.Mark
	// lasts ends when the visitor leaves, and background has its watches.
	lasts      context.Context
	leave      context.CancelFunc
	background sync.WaitGroup
	watching   bool
}

// action is one kind of call.
type action func(context.Context)

// frontEnd connects a visitor, and returns its actions. The connection must close when
// visitor.lasts ends.
type frontEnd func(*visitor) ([]action, error)

// frontEnds are those that share the store's own keys. connectEtcd is the only other one.
var frontEnds = []frontEnd{connectGo, connectGRPC, connectRedis, connectStore}

// visit lets a new visitor make some calls.
func (p *permissions) visit(ctx context.Context, s *rand.Rand, connect frontEnd, n *inprocess.Node, calls int, pause time.Duration) {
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
	for ; err == nil && calls > 0 && sleep.For(v.lasts, time.Duration(s.Int64N(int64(2*pause)+1))); calls-- {
		attempt, cancel := context.WithTimeout(v.lasts, 100*time.Millisecond+p.run.Plan.Settings.ElectionTimeout)
		plan.Pick(s, actions...)(attempt)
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
	v.machine = v.run.Operator.WithoutCredentials()
	switch {
	case v.hasPassword(): // the token is only needed to load a directory without a certificate
		return v.machine.UseToken(secure.NewToken(v.run.Cluster.Name))
	case v.who.Secret != "":
		return v.machine.UseToken(v.who.Secret)
	}
	v.machine.UseCertificate(secure.Role(v.who.Role), v.who.Name.Name)
	return nil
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
	node  *inprocess.Node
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

func mayRead(key string) access.Need  { return access.Need{Permission: access.Read, Key: key} }
func mayWrite(key string) access.Need { return access.Need{Permission: access.Write, Key: key} }

// zone returns one of guardedZones, and usually one for which the visitor has a permission.
func (v *visitor) zone(p access.Permission) string {
	var granted access.Entry
	v.locked(func() { granted = v.line.Newest().Entries[v.who.Name] })
	zones := slices.DeleteFunc(slices.Clone(guardedZones), func(zone string) bool { return granted.On(zone)&p != p })
	if len(zones) == 0 || v.random.IntN(3) == 0 {
		zones = guardedZones
	}
	return plan.Pick(v.random, zones...)
}

// key returns a key that no call has used, for a call that needs the permissions p on it.
func (v *visitor) key(p access.Permission) string { return fmt.Sprint(v.zone(p), v.keys.Add(1)) }

// guardedValue is the value of all keys that visitors write.
var guardedValue = []byte("1")

// onKey returns the action that makes a call on a new key.
func (v *visitor) onKey(what string, p access.Permission, do func(ctx context.Context, key []byte) error) action {
	return func(ctx context.Context) {
		key := v.key(p)
		_ = v.call(what, func(*guardedCall) error { return do(ctx, []byte(key)) }, access.Need{Permission: p, Key: key})
	}
}

// watch returns the action that starts the visitor's only watch, which follow runs until its
// context ends.
func (v *visitor) watch(what string, follow func(ctx context.Context, c *guardedCall, prefix []byte)) action {
	return func(context.Context) {
		// A small limit leaves only room for the watches of the plan.
		if v.watching || v.run.Plan.Limits[limit.Watches] != 0 {
			return
		}
		prefix := v.zone(access.Read)
		c := v.begin(what, mayRead(prefix))
		c.isWatch, v.watching = true, true
		v.background.Go(func() { follow(v.lasts, c, []byte(prefix)) })
		if v.awaitWithdrawal(mayRead(prefix)) { // other visitors write keys meanwhile
			sleep.For(v.lasts, v.run.Plan.HealAt/20)
		}
	}
}
