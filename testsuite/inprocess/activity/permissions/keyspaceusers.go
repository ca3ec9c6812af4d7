package permissions

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/permissions/access"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// These keyspaces share a CA that is not the cluster's, so the operator's clients cannot use them.
const (
	ownCAKeyspace = "tenant"
	twinKeyspace  = "tenant-2"
)

var ownCAPorts = map[string]uint16{ownCAKeyspace: inprocess.EtcdPort + 10, twinKeyspace: inprocess.EtcdPort + 11}

func addressOf(n *inprocess.Node, name string) string {
	if port, hasOwnCA := ownCAPorts[name]; hasOwnCA {
		return netip.AddrPortFrom(n.IP, port).String()
	}
	return n.KeyspaceAddress(name)
}

// The users have all that could confuse a node: the same CA, the same names and password hashes in
// each keyspace, and the name of a user of the cluster.
var (
	userPorts     = []access.Port{{Keyspace: ownCAKeyspace, OwnCA: true}, {Keyspace: twinKeyspace, OwnCA: true, RequiresCertificate: true}, {Keyspace: visitedKeyspace}}
	userNames     = []string{"ann", "root"}
	userPrefixes  = []string{"", "/a/", "/a/x/", "/b/"}
	userPasswords = []string{"third", "fourth"}
)

var userHashes = sync.OnceValue(func() map[string][]byte {
	hashes := map[string][]byte{}
	for _, password := range userPasswords {
		hashes[password], _ = bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost) // both arguments are valid
	}
	return hashes
})

// keyspaceUsers are the users of keyspaces. They present each credential at their own port and at
// others.
type keyspaceUsers struct {
	*permissions
	ca *etcdtest.CA
	// changes is the administrator's stream for these users.
	changes *rand.Rand
	// tokens has all that were issued or returned by a login. permissions.mu guards it.
	tokens []userCredential
}

// userCredential is a client, and the token that it sends for its secret.
type userCredential struct {
	who   access.Principal
	token string
}

func newKeyspaceUsers(p *permissions) *keyspaceUsers {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	t := &keyspaceUsers{permissions: p, ca: etcdtest.NewCA(key), changes: p.run.Stream("tenants/changes")}
	dir := p.run.TempDir()
	if err := t.ca.WriteDir(dir); err != nil {
		p.run.Undecided("the CA of the keyspaces: %v", err)
	}
	p.run.Cluster.Configure = append(p.run.Cluster.Configure, func(n *inprocess.Node, cfg *server.Config) {
		for _, name := range []string{ownCAKeyspace, twinKeyspace} {
			cfg.Etcd = append(cfg.Etcd, server.Keyspace{Name: name, Address: addressOf(n, name), TLSDir: dir, RequireCertificate: name == twinKeyspace})
		}
	})
	return t
}

// change changes the users or the mode of a keyspace, and reports whether nothing is left pending.
func (t *keyspaceUsers) change(ctx context.Context, o *inprocess.Operator) bool {
	return !t.run.Upgraded() || !t.admin.request(t.drawChange()) || t.admin.send(ctx, o)
}

func (t *keyspaceUsers) drawChange() access.Change {
	s := t.changes
	port := plan.Pick(s, userPorts...)
	c := access.Change{Role: access.UserOf(port.Keyspace), Names: []string{plan.Pick(s, userNames...)}}
	c.Need = access.Need{Permission: plan.Pick(s, access.Read, access.Write, access.ReadWrite), Key: plan.Pick(s, userPrefixes...)}
	var entry access.Entry
	t.locked(func() { entry = t.line.Newest().Entries[access.Name{Role: c.Role, Name: c.Names[0]}] })
	switch n := s.IntN(10); {
	case n == 0 || len(entry.Grants) == 0 && n < 7:
		c.Action = access.Import
		c.Names = plan.Pick(s, c.Names, userNames)
		c.Secret = plan.Pick(s, userPasswords...)
	case n == 1:
		c.Action = access.Revoke
	case n < 4:
		c.Action = access.SetPassword
		c.Secret = plan.Pick(s, userPasswords...)
	case n < 7:
		c.Action = plan.Pick(s, access.AddToken, access.OnlyToken)
		c.Secret = secure.NewToken(inprocess.ClusterName)
		t.remember(access.Principal{Name: access.Name{Role: c.Role, Name: c.Names[0]}, Secret: c.Secret}, c.Secret)
	case n == 7:
		return access.Change{Action: plan.Pick(s, access.RequireUsers, access.AcceptCertificates), Role: access.Keyspace, Names: []string{port.Keyspace}}
	}
	return c
}

// importedList returns the argument of the request for an access.Import.
func importedList(c access.Change) []byte {
	granted := users.PermissionsOf(c.Need.Permission&access.Read != 0, c.Need.Permission&access.Write != 0)
	var all []users.User
	for _, name := range c.Names {
		all = append(all, users.User{Role: c.Role, Name: name, Grants: users.Grants{{Prefix: c.Need.Key, Permissions: granted}}, Password: string(userHashes()[c.Secret])})
	}
	return users.Append(nil, users.NewImport(users.KeyspaceOf(c.Role), all, true))
}

func (t *keyspaceUsers) remember(who access.Principal, token string) {
	t.locked(func() {
		if c := (userCredential{who, token}); !slices.Contains(t.tokens, c) {
			t.tokens = append(t.tokens, c)
		}
	})
}

// finish makes more changes in the healed cluster, and visits it once they are in effect.
func (t *keyspaceUsers) finish(ctx context.Context) error {
	const rounds, changes, visits = 2, 5, 6
	o := inprocess.NewOperator(t.run)
	defer o.Close()
	for round := range rounds {
		for n := 0; n < changes && t.admin.version > 0 && t.change(ctx, o); n++ {
		}
		if err := t.settle(ctx); err != nil {
			return err
		}
		var visiting sync.WaitGroup
		for i := range visits {
			visiting.Go(func() { t.visit(ctx, t.run.Stream(fmt.Sprint("tenants/", round, "/", i))) })
		}
		visiting.Wait()
	}
	return t.replacePassword(ctx)
}

// replacePassword ends the newest login that is still valid, and presents its token again. Random
// changes seldom hit just that password.
func (t *keyspaceUsers) replacePassword(ctx context.Context) error {
	var last userCredential
	t.locked(func() {
		list := t.line.Newest()
		for _, c := range t.tokens {
			if c.token != c.who.Secret && list.Allows(c.who, access.Need{}) && list.Allows(c.who, access.Need{Permission: access.LogIn}) {
				last = c
			}
		}
	})
	other := userPasswords[(slices.Index(userPasswords, last.who.Secret)+1)%len(userPasswords)]
	change := access.Change{Action: access.SetPassword, Role: last.who.Role, Names: []string{last.who.Name.Name}, Secret: other}
	if last.token == "" || !t.admin.request(change) {
		return nil
	}
	if err := t.settle(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	t.useKeys(ctx, t.changes, plan.Pick(t.changes, t.run.Cluster.Nodes...), last, t.dialer(last.who, tls.VersionTLS13))
	return nil
}

// visit logs in, and then presents one credential at all ports of a node.
func (t *keyspaceUsers) visit(ctx context.Context, s *rand.Rand) {
	n := plan.Pick(s, t.run.Cluster.Nodes...)
	if n.Server() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	home := plan.Pick(s, userPorts...)
	c := userCredential{who: access.Principal{Name: access.Name{Role: access.UserOf(home.Keyspace), Name: plan.Pick(s, userNames...)}, At: home}}
	t.logIn(ctx, s, n, c.who)
	t.locked(func() {
		switch draw := s.IntN(8); {
		case draw == 0 && len(t.secrets) > 0: // a user of the cluster
			c.who = t.secrets[len(t.secrets)-1]
			c.token = c.who.Secret
		case draw < 6 && len(t.tokens) > 0:
			c = plan.Pick(s, t.tokens[max(0, len(t.tokens)-6):]...)
		}
	})
	for _, port := range userPorts {
		if c.who.OfKeyspace() || port.OwnCA {
			c.who.At = port
			c.who.WithCertificate = port.OwnCA && s.IntN(2) == 0
			t.useKeys(ctx, s, n, c, t.dialer(c.who, plan.Pick[uint16](s, tls.VersionTLS12, tls.VersionTLS13)))
		}
	}
	if c.who.OfKeyspace() {
		c.who.At = access.Port{}
		t.askForTable(ctx, n, c, t.dialer(c.who, tls.VersionTLS13))
	}
}

// dialer connects with the certificate of a client, if it has one. The certificate claims to be an
// operator's. Beside a secret it names root, whose permissions the client must not get.
func (t *keyspaceUsers) dialer(who access.Principal, version uint16) dial.Func {
	claimed := secure.Identity{Cluster: inprocess.ClusterName, Role: secure.Operator, Name: "o"}.URI()
	var certificates []tls.Certificate
	switch {
	case who.Secret == "":
		certificates = append(certificates, t.ca.Client(who.Name.Name, claimed))
	case who.WithCertificate:
		certificates = append(certificates, t.ca.Client("root", claimed))
	}
	return etcdtest.WithTLS(t.run.Operator.Net.Dial, version, certificates...)
}

// check makes a call, and compares its outcome with the model.
func (t *keyspaceUsers) check(n *inprocess.Node, who access.Principal, need access.Need, do func() error) admission {
	c := &guardedCall{what: fmt.Sprintf("a call at the port %+v", who.At), who: who, node: n.Number, needs: []access.Need{need}}
	t.locked(func() { c.began = t.line.Mark() })
	err := do()
	got := admissionOf(err)
	if strings.HasPrefix(status.Convert(err).Message(), "etcdserver: authentication ") { // It has failed, or is not enabled.
		got = denied
	}
	t.judge(c, got)
	if got == denied {
		t.run.Count("calls of keyspace users denied", 1)
	}
	return got
}

// logIn tries a password, if the user has one. For other names the node computes a slow hash.
func (t *keyspaceUsers) logIn(ctx context.Context, s *rand.Rand, n *inprocess.Node, who access.Principal) {
	t.locked(func() { who.Secret = t.line.Newest().Entries[who.Name].Password })
	if who.Secret == "" {
		return
	}
	if who.At.OwnCA && s.IntN(3) == 0 {
		who.Secret = plan.Pick(s, userPasswords...)
	}
	who.WithCertificate = who.At.OwnCA && s.IntN(3) > 0
	port := inprocess.DialEtcd(addressOf(n, who.At.Keyspace), t.dialer(who, tls.VersionTLS12))
	defer port.Close()
	req := &etcdpb.AuthenticateRequest{Name: who.Name.Name, Password: who.Secret}
	resp := &etcdpb.AuthenticateResponse{}
	if t.check(n, who, access.Need{Permission: access.LogIn}, func() error { return port.Call(ctx, etcdtest.Authenticate, req, resp) }) == admitted {
		t.remember(who, resp.Token)
		t.run.Count("logins of keyspace users", 1)
		t.run.NoteEtcdCall(etcdtest.Authenticate, port.JSON, true)
	}
}

// useKeys has its operations in the branch that is not executed, since the keys of visitedKeyspace
// belong to the visitors.
func (t *keyspaceUsers) useKeys(ctx context.Context, s *rand.Rand, n *inprocess.Node, c userCredential, open dial.Func) {
	port := inprocess.DialEtcd(addressOf(n, c.who.At.Keyspace), open)
	defer port.Close()
	port.Token = c.token
	port.JSON = s.IntN(3) == 0
	for _, prefix := range userPrefixes {
		key := []byte(prefix + "k")
		need := access.Need{Permission: plan.Pick(s, access.Read, access.Write, access.ReadWrite), Key: string(key)}
		op := &etcdpb.RequestOp{RequestRange: &etcdpb.RangeRequest{Key: key}}
		if need.Permission != access.Read {
			op = &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: key, PrevKv: need.Permission == access.ReadWrite}}
		}
		req := &etcdpb.TxnRequest{Failure: []*etcdpb.RequestOp{op}}
		if t.check(n, c.who, need, func() error { return port.Call(ctx, etcdtest.Txn, req, &etcdpb.Empty{}) }) == admitted {
			t.run.Count("calls of keyspace users allowed", 1)
		}
	}
}

// askForTable makes the one request at the node's main port that any authenticated client may make.
func (t *keyspaceUsers) askForTable(ctx context.Context, n *inprocess.Node, c userCredential, open dial.Func) {
	conn, err := dial.Node(n.Address(), open)
	if err != nil {
		return
	}
	defer conn.Close()
	if c.token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, dial.TokenKey, dial.TokenScheme+c.token)
	}
	t.check(n, c.who, access.Need{}, func() error {
		return inprocess.ErrorOf(kvpb.NewKVClient(conn).Do(ctx, &kvpb.Request{Kind: kvpb.RequestKind_TABLE}))
	})
}
