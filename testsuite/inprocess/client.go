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

	// token is the credential of a client without a certificate, and tokenFile contains it.
	token, tokenFile string

	cluster *Cluster
	ip      netip.Addr
	secure  func() (*dial.Secure, error)
}

// NewClient adds a machine for clients. In a secure cluster it has a certificate with the role and
// the name. Faults affect only the machines of the plan's clients, which the run creates itself.
func (c *Cluster) NewClient(role secure.Role, name string) *Client {
	r := c.run
	cl := &Client{cluster: c, ip: ipAddress(clientSubnet, int(r.clientMachines.Add(1)))}
	cl.Net = r.Net.Start(cl.ip)
	if c.PKI != nil {
		cl.TLSDir = c.PKI.Dir(role, name)
	}
	cl.secure = sync.OnceValues(func() (*dial.Secure, error) {
		if cl.TLSDir == "" {
			return nil, nil
		}
		credentials, err := secure.Load(cl.TLSDir, r.journal.logger(context.Background()))
		return &dial.Secure{Credentials: credentials}, err
	})
	return cl
}

// useToken replaces the client's certificate by a token. It must precede the first connection.
func (c *Client) useToken(token string) error {
	c.TLSDir = c.cluster.run.TempDir()
	c.token, c.tokenFile = token, filepath.Join(c.TLSDir, "token")
	c.secure = sync.OnceValues(c.loadCredentials)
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
	s, err := c.secure()
	if err != nil {
		return nil, err
	}
	return s.Open(c.Net.Dial, 0, dial.DeadAfter)(ctx, address)
}

// DialGRPC returns a connection to a node, which the caller must close.
func (c *Client) DialGRPC(n *Node) (*grpc.ClientConn, error) {
	options := c.cluster.run.notingCalls()
	if c.token != "" {
		options = append(options, grpc.WithPerRPCCredentials(bearer(c.token)))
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

// dialRedis connects to the Redis port of a node, and logs in if the client has a token.
func (c *Client) dialRedis(ctx context.Context, n *Node) (net.Conn, error) {
	conn, err := c.Dial(ctx, n.RedisAddress())
	if err != nil || c.token == "" {
		return conn, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_, _ = conn.Write(keydialog.AppendCommand(nil, "AUTH", c.token)) // The read returns the cause of an error.
	if reply, err := bufio.NewReader(conn).ReadString('\n'); reply != "+OK\r\n" {
		return nil, errors.Join(fmt.Errorf("AUTH returns %q", reply), err, conn.Close())
	}
	return conn, nil
}
