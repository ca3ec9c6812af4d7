package etcd

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/kv/service"
)

var errNoTLS = etcdError(codes.FailedPrecondition, "this node requires TLS: use an https:// endpoint, and the CA of the port's certificate")

// begin authenticates the client of a call, and checks that its address is served. A public call
// only requires TLS.
func (sp *space) begin(ctx context.Context, m *method) (*call, error) {
	client := sp.port.Client(ctx)
	caller, err := sp.identify(ctx, client, m)
	if err != nil {
		return nil, err
	}
	from, ok := sp.port.Origin(ctx, caller, m.public && !client.Trusted)
	if !ok {
		return nil, errOverloaded
	}
	c := &call{space: sp, from: from}
	at := sp.listeners[client.Listener]
	if !m.early {
		if err := c.awaitVerdict(ctx, at); err != nil {
			return nil, err
		}
	}
	if refusal := at.refusal.Load(); refusal != nil {
		return nil, etcdError(codes.Unavailable, "%s", *refusal)
	}
	return c, nil
}

// trusts reports whether a client may do everything without authenticating.
func (sp *space) trusts(client grpcio.PortClient) bool {
	return client.Trusted && !sp.realm.RequiresUsers()
}

// identify returns the client of a call.
func (sp *space) identify(ctx context.Context, client grpcio.PortClient, m *method) (service.Caller, error) {
	credentials := client.Credentials
	// A client that lacks a required certificate is refused for that, before it can try a password.
	lacksCertificate := sp.listeners[client.Listener].RequireCertificate && credentials.Certificate.Problem != ""
	byCertificate := lacksCertificate || sp.realm.CertificateSuffices()
	switch {
	case sp.trusts(client):
		return service.Trusted(), nil
	case credentials.Plaintext:
		return service.Caller{}, errNoTLS
	case m.public && (!byCertificate || m.name == ""):
		// Where nobody logs in, only the health probes are public, and they have no name.
		return service.Trusted(), nil
	case client.Trusted: // TLS is optional, but a user is not.
		credentials = auth.Credentials{Plaintext: true, Certificate: secure.Client{NoCertificate: true}}
	}
	if !byCertificate { // etcd also ignores tokens while it has no users.
		credentials.Token, credentials.HasToken = tokenOf(ctx)
	}
	who, err := sp.realm.Authenticate(credentials, client.Address)
	if err == nil {
		return service.NewCaller(sp.cfg.Guard, who, client.Address), nil
	}
	switch denied := service.Denial(err); {
	case denied.Code != service.Unauthenticated || credentials.HasToken:
		return service.Caller{}, statusOf(denied)
	case credentials.Certificate.NoCertificate && !byCertificate:
		return service.Caller{}, errNoUser // Clients log in when they get this error.
	default:
		return service.Caller{}, etcdError(codes.Unauthenticated, "%s", denied.Message)
	}
}

// tokenOf returns the token of a call, which etcd accepts under two names.
func tokenOf(ctx context.Context) (token string, found bool) {
	for _, name := range []string{"token", dial.TokenKey} {
		if values := metadata.ValueFromIncomingContext(ctx, name); len(values) > 0 && values[0] != "" {
			return strings.TrimPrefix(values[0], dial.TokenScheme), true
		}
	}
	return "", false
}

// hasUsers is what etcd means by "authentication is enabled".
func (c *call) hasUsers(ctx context.Context) bool {
	return !c.trusts(c.port.Client(ctx)) && !c.realm.CertificateSuffices()
}

// authenticate verifies a user's password or token, and returns a token that every node accepts
// until an operator replaces that secret.
func (c *call) authenticate(ctx context.Context, req *etcdpb.AuthenticateRequest) (*etcdpb.AuthenticateResponse, error) {
	if !c.hasUsers(ctx) {
		return nil, errNoAuth
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	token, err := c.realm.Login(ctx, req.Name, req.Password, c.port.Client(ctx).Address)
	switch {
	case auth.IsTemporary(err):
		return nil, statusOf(service.Denial(err))
	case err != nil:
		return nil, errBadPassword
	}
	return &etcdpb.AuthenticateResponse{Header: c.header(0), Token: token}, nil
}

func (c *call) authStatus(ctx context.Context, _ *etcdpb.Empty) (*etcdpb.AuthStatusResponse, error) {
	r, err := c.read(ctx, &etcdpb.Query{}, c.anyKey(auth.Data))
	return &etcdpb.AuthStatusResponse{Header: c.header(r.GetRevision()), Enabled: c.hasUsers(ctx)}, err
}

// granted returns the name under which grants refer to a key (GATE-1).
func (sp *space) granted(key []byte) []byte {
	return slices.Concat(sp.grantPrefix, key)
}

// checkKeys checks the permissions for the keys that a request selects.
func (sp *space) checkKeys(p *auth.Permit, key, end []byte, required auth.Permissions) error {
	if len(end) == 0 {
		return p.CheckKey(sp.granted(key), required)
	}
	span := keyspace.SpanOf(key, end)
	keys := kvop.Range{From: sp.granted(key), To: sp.granted(span.To)}
	if span.To == nil {
		keys.To[len(keys.To)-1]++ // the end of the keyspace
	}
	return p.CheckRange(keys, required)
}

// anyKey requires one of the given permissions for at least one key of the keyspace.
func (sp *space) anyKey(of auth.Permissions) permissions {
	return func(p *auth.Permit) error { return p.CheckAnyKey(sp.granted(nil), of) }
}

// allKeys requires permissions for the whole keyspace.
func (sp *space) allKeys(required auth.Permissions) permissions {
	return func(p *auth.Permit) error { return p.CheckKey(sp.granted(nil), required) }
}

// checkOp checks the permissions for a valid operation.
func (sp *space) checkOp(p *auth.Permit, op *etcdpb.RequestOp) error {
	forWrite := func(previous bool) auth.Permissions {
		if previous {
			return auth.Data
		}
		return auth.Write
	}
	switch r, put, del := op.RequestRange, op.RequestPut, op.RequestDeleteRange; {
	case r != nil:
		return sp.checkKeys(p, r.Key, r.RangeEnd, auth.Read)
	case put != nil:
		return sp.checkKeys(p, put.Key, nil, forWrite(put.PrevKv))
	case del != nil:
		return sp.checkKeys(p, del.Key, del.RangeEnd, forWrite(del.PrevKv))
	}
	err := sp.anyKey(auth.Data)(p) // even an empty transaction returns the revision
	for _, c := range op.RequestTxn.Compare {
		if err == nil {
			err = sp.checkKeys(p, c.Key, c.RangeEnd, auth.Read)
		}
	}
	for _, nested := range slices.Concat(op.RequestTxn.Success, op.RequestTxn.Failure) {
		if err == nil {
			err = sp.checkOp(p, nested)
		}
	}
	return err
}
