package live

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
)

// An insecure cluster becomes a secure one by a rolling restart, while clients work:
// no operation fails, and the history is linearizable. Afterwards nobody gets in without a
// certificate.
func TestAnOpenClusterIsClosedUnderLoad(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	ctx, dir := testContext(t), createCerts(t, "--nodes", "1=127.0.0.1,2=127.0.0.1,3=127.0.0.1", "--users", "app1")
	certs := func(name string) string { return filepath.Join(dir, name) }
	c := newCluster(t, ClusterConfig{Nodes: 3, Partitions: 4, TLSDir: certs("operator")})
	require.NoError(t, c.StartAll(ctx, c.Ids()...))

	work := func(prefix, tlsDir string) *Load {
		l := newLoad(t, c, LoadConfig{Seed: 7, Prefix: prefix, TLSDir: tlsDir, Sessions: true, OpTimeout: time.Hour})
		l.Start()
		require.NoError(t, l.Work(ctx, 100))
		return l
	}
	restartAll := func(l *Load, flags ...string) {
		for _, id := range c.Ids() {
			require.NoError(t, c.AtRest(ctx, 1, 2, 3))
			require.NoError(t, c.Stop(ctx, id))
			require.NoError(t, c.Start(ctx, id, append([]string{"--tls-dir", certs(fmt.Sprint("node-", id))}, flags...)...))
			require.NoError(t, l.Work(ctx, 50))
		}
	}
	done := func(l *Load) {
		l.Stop()
		requireAllWell(t, l.History())
	}

	open := work("open-", "")
	restartAll(open, "--tls-optional")
	closed := work("closed-", certs("user-app1"))
	done(open)
	restartAll(closed)
	done(closed)

	refused := exec.CommandContext(ctx, c.cfg.Binary, "get", "k", "--endpoints", strings.Join(c.Addresses(), ","))
	out, err := refused.CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "this cluster accepts only clients with a certificate")
}
