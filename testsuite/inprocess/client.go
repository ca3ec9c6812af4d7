package inprocess

import (
	"context"
	"net"
	"net/netip"
	"sync"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
)

// Client is a machine from which programs connect to a cluster with one identity.
type Client struct {
	// Net opens plain connections, for example for HTTP.
	Net *memnet.Process
	// TLSDir has the client's certificate. It is "" if the cluster is insecure.
	TLSDir string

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

// Config returns the configuration of a Go client on this machine.
func (c *Client) Config() client.Config {
	s := &c.cluster.Plan.Settings
	var bounds core.Config
	c.cluster.Plan.Limits.ApplyToClient(&bounds)
	return client.Config{
		MaxValue: bounds.MaxValue, MaxBatch: bounds.MaxBatch, MaxOutstanding: bounds.MaxOutstanding, MaxQueued: bounds.MaxQueued,
		Endpoints: c.cluster.Endpoints(), Dialer: c.Net.Dial, TLSDir: c.TLSDir,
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
	return dial.Node(n.Address(), c.Dial, c.cluster.run.notingCalls()...)
}
