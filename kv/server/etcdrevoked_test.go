package server

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// SEC-8: a certificate that is added to ca.crl loses its open connection, and gets no new one.
func TestRevokedCertificatesAreLockedOut(t *testing.T) {
	inVirtualTime(t, testRevokedCertificatesAreLockedOut)
}

func testRevokedCertificatesAreLockedOut(t *testing.T) {
	ca := newForeignCA()
	dir := t.TempDir()
	require.NoError(t, ca.WriteDir(dir))
	c, _ := storeCluster(t, 1, func(cfg *Config) {
		withKeyspaces(cfg)
		cfg.Etcd[0].TLSDir = dir
	})
	stolen := ca.Client("app")
	thief := c.oldClient(1, "a", stolen)
	etcdPut(t, thief, putRequest("k", ""))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ca.crl"), must(ca.Revoke(stolen)), 0o600))
	time.Sleep(2 * secure.RefreshEvery)
	requireStatus(t, tryPut(t, thief, "k"), codes.Unauthenticated, "revoked")
	etcdPut(t, c.oldClient(1, "a", ca.Client("app")), putRequest("k", ""))
	require.Nil(t, health.BadCertificate.Find(c.status(1).Problems))

	require.NoError(t, os.WriteFile(filepath.Join(dir, "ca.crl"), []byte("not a list"), 0o600))
	time.Sleep(2 * secure.RefreshEvery)
	require.Contains(t, health.BadCertificate.Find(c.status(1).Problems).GetMessage(), "ca.crl")
}
