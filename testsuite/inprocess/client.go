package inprocess

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/keydialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
)

// Client is a machine from which programs connect to a cluster with one identity.
type Client struct {
	// Net opens plain connections, for example for HTTP.
	Net *memnet.Process
	// TLSDir has the client's certificate. It is "" if the cluster is insecure.
	TLSDir string
	// Token is the credential of a client without a certificate.
	Token string
	// Credentials returns the client's credentials, which are nil if the cluster is insecure.
	Credentials func() (*dial.Secure, error)

	tokenFile string
	cluster   *Cluster
	ip        netip.Addr
}

// NewClient adds a machine for clients. In a secure cluster it has a certificate with the role and
// the name. Faults affect only the machines of the plan's clients, which the run creates itself.
func (c *Cluster) NewClient(role secure.Role, name string) *Client {
	r := c.Run
	cl := &Client{cluster: c, ip: ipAddress(clientSubnet, int(r.clientMachines.Add(1)))}
	cl.Net = r.Net.Start(cl.ip)
	if c.PKI != nil {
		cl.TLSDir = c.PKI.Dir(role, name)
	}
	cl.Credentials = sync.OnceValues(func() (*dial.Secure, error) {
		if cl.TLSDir == "" {
			return nil, nil
		}
		credentials, err := secure.Load(cl.TLSDir, r.journal.logger(context.Background()))
		return &dial.Secure{Credentials: credentials}, err
	})
	return cl
}

// WithoutCredentials returns another client on the same machine. Before it connects, it needs
// UseCertificate or UseToken.
func (c *Client) WithoutCredentials() *Client { return &Client{Net: c.Net, cluster: c.cluster} }

// UseCertificate gives the client a certificate, which it reads only once.
func (c *Client) UseCertificate(role secure.Role, name string) {
	c.TLSDir = c.cluster.PKI.Dir(role, name)
	c.Credentials = sync.OnceValues(c.loadCredentials)
}

// UseToken replaces the client's certificate by a token. It must precede the first connection.
func (c *Client) UseToken(token string) error {
	c.TLSDir = c.cluster.Run.TempDir()
	c.Token, c.tokenFile = token, filepath.Join(c.TLSDir, "token")
	c.Credentials = sync.OnceValues(c.loadCredentials)
	return errors.Join(os.WriteFile(filepath.Join(c.TLSDir, secure.CAFile), c.cluster.PKI.CA.Certificate, 0o600),
		os.WriteFile(c.tokenFile, []byte(token+"\n"), 0o600))
}

// loadCredentials reads the credentials of a client that does not follow changes of its files.
func (c *Client) loadCredentials() (*dial.Secure, error) {
	credentials, err := secure.LoadClient(c.TLSDir, c.tokenFile)
	return &dial.Secure{Credentials: credentials}, err
}

// Config returns the configuration of a Go client on this machine.
func (c *Client) Config() client.Config {
	s := &c.cluster.Plan.Settings
	var bounds core.Config
	c.cluster.Plan.Limits.ApplyToClient(&bounds)
	return client.Config{
		MaxValue: bounds.MaxValue, MaxBatch: bounds.MaxBatch, MaxOutstanding: bounds.MaxOutstanding, MaxQueued: bounds.MaxQueued,
		Endpoints: c.cluster.Endpoints(), Dialer: c.Net.Dial, TLSDir: c.TLSDir, TokenFile: c.tokenFile,
		AttemptTimeout: s.AttemptTimeout, RequestTimeout: s.OperationTimeout,
		SessionWindow: s.SessionWindow, KeepAlive: s.SessionTTL / 4, MaxClockDrift: c.cluster.clientDrift(),
	}
}

// Dial connects to the gRPC or Redis address of a node, with TLS if the cluster is secure.
func (c *Client) Dial(ctx context.Context, address string) (net.Conn, error) {
	s, err := c.Credentials()
	if err != nil {
		return nil, err
	}
	return s.Open(c.Net.Dial, 0, dial.DeadAfter)(ctx, address)
}

// DialGRPC returns a connection to a node, which the caller must close.
func (c *Client) DialGRPC(n *Node) (*grpc.ClientConn, error) {
	options := c.cluster.Run.notingCalls()
	if c.Token != "" {
		options = append(options, grpc.WithPerRPCCredentials(bearer(c.Token)))
	}
	return dial.Node(n.Address(), c.Dial, options...)
}

// bearer sends a token with each gRPC call. Unlike dial.Secure.TokenOptions, it never repeats a
// rejected call, so that the oracles see each denial.
type bearer string

func (b bearer) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{dial.TokenKey: dial.TokenScheme + string(b)}, nil
}

// RequireTransportSecurity is false because Client.Dial performs the handshake, and not gRPC.
func (bearer) RequireTransportSecurity() bool { return false }

// DialRedis connects to the Redis port of a node, and logs in if the client has a token.
func (c *Client) DialRedis(ctx context.Context, n *Node) (net.Conn, error) {
	conn, err := c.Dial(ctx, n.RedisAddress())
	if err != nil || c.Token == "" {
		return conn, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_, _ = conn.Write(keydialog.AppendCommand(nil, "AUTH", c.Token)) // The read returns the cause of an error.
	if reply, err := bufio.NewReader(conn).ReadString('\n'); reply != "+OK\r\n" {
		return nil, errors.Join(fmt.Errorf("AUTH returns %q", reply), err, conn.Close())
	}
	return conn, nil
}

// DialUnlimited returns a Go client that has the default limits, whatever the plan has drawn.
func (c *Client) DialUnlimited(ctx context.Context) (*client.Client, error) {
	cfg := c.Config()
	cfg.MaxOutstanding, cfg.MaxQueued = 0, 0
	return client.Dial(ctx, cfg)
}

// ScanAll returns all keys with a prefix. It retries until ctx ends.
func (c *Client) ScanAll(ctx context.Context, prefix string) (map[string]client.Pair, error) {
	native, err := c.DialUnlimited(ctx)
	if err != nil {
		return nil, err
	}
	defer native.Close()
	pairs := map[string]client.Pair{}
	err = Persist(ctx, func(ctx context.Context) error {
		for pair, err := range native.Scan(ctx, []byte(prefix)) {
			if err != nil {
				return fmt.Errorf("scanning %s: %w", prefix, err)
			}
			pairs[string(pair.Key)] = pair
		}
		return nil
	})
	return pairs, err
}
