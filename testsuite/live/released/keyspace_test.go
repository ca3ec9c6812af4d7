package released

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// Each recorded keyspace has this lease, and a history from compactedRevision to lastRevision.
const (
	keyspaceLease     = 77
	compactedRevision = 3
	lastRevision      = 7
)

// keyspacePorts has the addresses at which node 1 serves the keyspaces of a set, by their names.
type keyspacePorts map[string]string

// keyspacePorts chooses the addresses for the data in a directory.
func (s set) keyspacePorts(t *testing.T, dir string) keyspacePorts {
	if !s.hasKeyspaces() {
		return nil
	}
	ports := keyspacePorts{"default": unrecordedAddress(t, dir), "k8s": unrecordedAddress(t, dir)}
	if s.hasTenant() {
		ports[tenant] = unrecordedAddress(t, dir)
	}
	if s.hasReplacement() {
		ports[replaced] = unrecordedAddress(t, dir)
	}
	return ports
}

// unrecordedAddress returns an address whose port occurs in no file below a directory. A node
// refuses a port at which the recorded cluster has served another keyspace.
func unrecordedAddress(t *testing.T, dir string) string {
	for {
		address := testport.Address(t)
		_, port, err := net.SplitHostPort(address)
		require.NoError(t, err)
		recorded := false
		require.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(path)
			recorded = recorded || bytes.Contains(content, []byte(port))
			return err
		}))
		if !recorded {
			return address
		}
	}
}

func (p keyspacePorts) flags(node uint64) (flags []string) {
	if node != 1 {
		return nil
	}
	for name, address := range p {
		flags = append(flags, "--etcd-listen", name+"="+address)
	}
	return flags
}

// keyspace is a client of one keyspace, whose calls must succeed.
type keyspace struct {
	etcdtest.Client
	ctx  context.Context
	t    *testing.T
	name string
}

// each calls fn for each keyspace with a recorded history, once it is served. tlsDir is empty in an
// insecure cluster.
func (p keyspacePorts) each(ctx context.Context, t *testing.T, tlsDir string, fn func(keyspace)) {
	for name := range p {
		if name != tenant && name != replaced {
			fn(p.open(ctx, t, name, tlsDir))
		}
	}
}

// open returns a client with the certificate in tlsDir, if any, once the keyspace is served.
func (p keyspacePorts) open(ctx context.Context, t *testing.T, name, tlsDir string) keyspace {
	var cfg *tls.Config
	if tlsDir != "" {
		cert, err := tls.LoadX509KeyPair(filepath.Join(tlsDir, "tls.crt"), filepath.Join(tlsDir, "tls.key"))
		require.NoError(t, err)
		cfg = trusting(t, tlsDir)
		cfg.Certificates = []tls.Certificate{cert}
	}
	k := p.dial(ctx, t, name, cfg)
	k.list(0)
	return k
}

// trusting returns the settings of a client that trusts the CA in tlsDir, and has no certificate.
func trusting(t *testing.T, tlsDir string) *tls.Config {
	ca, err := os.ReadFile(filepath.Join(tlsDir, "ca.crt"))
	require.NoError(t, err)
	cfg := &tls.Config{RootCAs: x509.NewCertPool(), NextProtos: []string{"h2"}}
	cfg.RootCAs.AppendCertsFromPEM(ca)
	return cfg
}

// dial returns a client, which uses TLS unless cfg is nil.
func (p keyspacePorts) dial(ctx context.Context, t *testing.T, name string, cfg *tls.Config) keyspace {
	dial := new(net.Dialer).DialContext
	if cfg != nil {
		dial = (&tls.Dialer{Config: cfg}).DialContext
	}
	c, err := etcdtest.Dial(p[name], func(ctx context.Context, address string) (net.Conn, error) { return dial(ctx, "tcp", address) })
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return keyspace{c, ctx, t, name}
}

// call repeats a request while the cluster is unavailable, as it may be on a busy machine.
func (k keyspace) call(m etcdtest.Method, req, resp proto.Message) error {
	for {
		err := k.Call(k.ctx, m, req, resp)
		if status.Code(err) != codes.Unavailable || k.ctx.Err() != nil {
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (k keyspace) put(key, value string, lease int64) (revision int64) {
	var resp etcdpb.PutResponse
	require.NoError(k.t, k.call(etcdtest.Put, &etcdpb.PutRequest{Key: []byte(key), Value: []byte(value), Lease: lease}, &resp))
	return resp.Header.Revision
}

func allKeysAt(revision int64) *etcdpb.RangeRequest {
	return &etcdpb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Revision: revision}
}

// list describes the keys at a revision, with the revisions that created and last changed them.
func (k keyspace) list(revision int64) (keys []string) {
	var resp etcdpb.RangeResponse
	require.NoError(k.t, k.call(etcdtest.Range, allKeysAt(revision), &resp))
	for _, kv := range resp.Kvs {
		keys = append(keys, fmt.Sprintf("%s=%s %d-%d", kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision))
	}
	return keys
}

// recordStart makes the changes that precede the full backup.
func (k keyspace) recordStart() {
	grant := &etcdpb.LeaseGrantRequest{ID: keyspaceLease, TTL: int64(longTTL.Seconds())}
	require.NoError(k.t, k.call(etcdtest.Grant, grant, &etcdpb.LeaseResponse{}))
	k.put("config", "first", 0)
	k.put("config", "second", 0)
	k.put("gone", "soon", 0)
	k.put("member", "alive", keyspaceLease)
}

// recordRest makes the changes that precede the incremental backup.
func (k keyspace) recordRest() {
	require.NoError(k.t, k.call(etcdtest.DeleteRange, &etcdpb.DeleteRangeRequest{Key: []byte("gone")}, &etcdpb.DeleteRangeResponse{}))
	require.EqualValues(k.t, lastRevision, k.put("config", k.name, 0))
	require.NoError(k.t, k.call(etcdtest.Compact, &etcdpb.CompactionRequest{Revision: compactedRevision}, &etcdpb.PutResponse{}))
}

// requireOldRevisions reads in the past, where a key still exists that the release has deleted.
func (k keyspace) requireOldRevisions() {
	k.requireCompacted(compactedRevision - 1)
	require.Equal(k.t, []string{"config=second 2-3", "gone=soon 4-4"}, k.list(4))
}

// requireOpened checks the history, the keys and the lease.
func (k keyspace) requireOpened() {
	k.requireOldRevisions()
	watch := &etcdpb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: 5, PrevKv: true}
	next, err := k.Open(k.ctx, etcdtest.Watch, &etcdpb.WatchRequest{CreateRequest: watch})
	require.NoError(k.t, err)
	var events []string
	for len(events) < 3 {
		var resp etcdpb.WatchResponse
		require.NoError(k.t, next(&resp))
		for _, e := range resp.Events {
			events = append(events, fmt.Sprintf("%v %s (%s)", e.Type, e.Kv.Key, e.PrevKv.GetValue()))
		}
	}
	require.Equal(k.t, []string{"PUT member ()", "DELETE gone (soon)", "PUT config (second)"}, events)
	k.requireKeysAndLease()
}

// requireRestored checks the keys and the lease. A backup has no history.
func (k keyspace) requireRestored() {
	k.requireCompacted(lastRevision)
	k.requireKeysAndLease()
}

func (k keyspace) requireCompacted(revision int64) {
	err := k.call(etcdtest.Range, allKeysAt(revision), &etcdpb.RangeResponse{})
	require.ErrorContains(k.t, err, "compacted")
}

func (k keyspace) requireKeysAndLease() {
	config := "config=" + k.name + " 2-7"
	require.Equal(k.t, []string{config, "member=alive 5-5"}, k.list(0))
	var lease etcdpb.LeaseResponse
	require.NoError(k.t, k.call(etcdtest.TimeToLive, &etcdpb.LeaseRequest{ID: keyspaceLease}, &lease))
	require.InEpsilon(k.t, longTTL.Seconds(), lease.TTL, 0.01)
	// A repeated revocation fails, so only the keys show its outcome.
	err := k.call(etcdtest.Revoke, &etcdpb.LeaseRequest{ID: keyspaceLease}, &lease)
	require.Equal(k.t, []string{config}, k.list(0), err)
	require.Greater(k.t, k.put("new", "today", 0), int64(lastRevision+1))
}
