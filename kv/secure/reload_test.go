package secure

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// SEC-3: neither a node nor a client gives up a working certificate for one that nobody accepts.
func TestReloadKeepsWorkingCredentials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root, other, expired := rootCA(t, "root", year), rootCA(t, "other", year), rootCA(t, "expired", -time.Hour)
		weak, err := ecdsa.GenerateKey(elliptic.P224(), rand.Reader)
		require.NoError(t, err)
		for role, lacking := range map[Role]x509.ExtKeyUsage{Node: x509.ExtKeyUsageClientAuth, User: x509.ExtKeyUsageServerAuth} {
			same := as(role, "1")
			good := sign(t, root, -day, year, nil, same)
			c, node := good.load(t, root), root.node(t, year).load(t, root)
			var logged strings.Builder
			c.log = slog.New(slog.NewTextHandler(&logged, nil))
			for why, x := range map[string]struct {
				leaf    *issued
				trusted []*issued
			}{
				"it expired on":               {sign(t, root, -day, -time.Hour, nil, same), []*issued{root}},
				"it is not valid until":       {sign(t, root, day, year, nil, same), []*issued{root}},
				"its CA (CN=expired) expired": {sign(t, expired, -day, year, nil, same), []*issued{expired}},
				"never valid at the same":     {sign(t, expired, 0, year, nil, same), []*issued{expired}},
				"does not allow":              {sign(t, root, -day, year, nil, as(role, "1", lacking)), []*issued{root}},
				"they name":                   {sign(t, root, -day, year, nil, as(role, "2")), []*issued{root}},
				"not issued by a CA":          {sign(t, other, -day, year, nil, same), []*issued{root}},
				"an unrelated CA":             {sign(t, other, -day, year, nil, same), []*issued{other}},
				"does not support its key":    {sign(t, root, -day, year, weak, same), []*issued{root}},
				"intermediate CAs belong in":  {good, []*issued{other}},
			} {
				logged.Reset()
				x.leaf.install(t, c.dir, x.trusted...)
				c.Refresh()
				time.Sleep(RefreshEvery)
				works(t, c, node)
				require.True(t, c.ReloadFailed(), why)
				require.True(t, good.cert.Equal(c.loaded.Load().chain[0]), why)
				require.Equal(t, 1, strings.Count(logged.String(), why), logged.String())
				good.install(t, c.dir, root)
				c.Refresh()
				require.False(t, c.ReloadFailed())
			}
		}
	})
}

// SEC-3: a certificate that is not valid yet is used once it is, and does not hold up the removal
// of a CA in the meantime.
func TestReloadWaitsForACertificateToBecomeValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root, removed := rootCA(t, "root", 2*year), rootCA(t, "removed", year)
		first, second := root.node(t, day), sign(t, root, time.Minute, year, nil, as(Node, "1"))
		node := first.load(t, root, removed)
		staying, leaving := works(t, root.user(t, year).load(t, root), node), works(t, removed.user(t, year).load(t, root, removed), node)
		second.install(t, node.dir, root)
		require.False(t, leaving.openAfter(2*RefreshEvery))
		require.Equal(t, first.cert.NotAfter, node.Expires())
		require.True(t, staying.openAfter(time.Minute))
		require.Equal(t, second.cert.NotAfter, node.Expires())
	})
}

// Files that were renewed a moment before the old certificates expire are used for the next
// connection.
func TestLateRenewalsCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := rootCA(t, "root", year)
		client, node := root.user(t, time.Second).load(t, root), root.node(t, time.Second).load(t, root)
		root.user(t, day).install(t, client.dir, root)
		root.node(t, day).install(t, node.dir, root)
		time.Sleep(2 * time.Second)
		works(t, client, node)
	})
}

// SEC-3: a process that missed the steps of a CA rotation switches when it meets the new CA.
func TestReloadFollowsTheClusterToAnUnrelatedCA(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before, after := rootCA(t, "before", year), rootCA(t, "after", year)
		oldNode, newNode := before.node(t, year).load(t, before), after.node(t, year).load(t, after)
		withCertificate, dir := before.user(t, year).load(t, before), t.TempDir()
		before.user(t, year).install(t, dir, before)
		tokenFile := filepath.Join(dir, "token")
		require.NoError(t, os.WriteFile(tokenFile, []byte(NewToken("mine")), 0o600))
		withToken, err := load(dir, tokenFile, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		for _, client := range []*Credentials{withCertificate, withToken} {
			after.user(t, year).install(t, client.dir, after)
			old := connect(t, client, oldNode)
			require.NoError(t, old.callErr)
			require.NoError(t, connect(t, client, newNode).callErr)
			require.False(t, client.ReloadFailed())
			require.False(t, old.openAfter(RefreshEvery))
		}
		works(t, withCertificate, newNode)

		after.node(t, year).install(t, oldNode.dir, after)
		works(t, after.user(t, year).load(t, before, after), oldNode)
		works(t, withCertificate, oldNode)
	})
}

// A bundle that is only partly written does not count as the removal of a CA.
func TestReloadIgnoresHalfWrittenBundles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := rootCA(t, "first", year), rootCA(t, "second", year)
		node, whole := first.node(t, year).load(t, first, second), bundleOf(first, second)
		l := works(t, second.user(t, year).load(t, first, second), node)
		write := func(data []byte) {
			require.NoError(t, os.WriteFile(filepath.Join(node.dir, CAFile), data, 0o600))
		}
		write(bundleOf(first))
		go node.Refresh()
		synctest.Wait()
		write(whole)
		require.True(t, l.openAfter(time.Second))
		write(whole[:len(whole)-100])
		require.True(t, l.openAfter(2*RefreshEvery))
		require.True(t, node.ReloadFailed())
	})
}

// Kubernetes updates a secret volume by replacing the link ..data, through which the files point.
func TestReloadFollowsSecretVolumes(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("symbolic links need privileges")
	}
	synctest.Test(t, func(t *testing.T) {
		root, dir := rootCA(t, "root", year), t.TempDir()
		update := func(version int, leaf *issued) {
			name := fmt.Sprint("..", version)
			require.NoError(t, os.Mkdir(filepath.Join(dir, name), 0o700))
			leaf.install(t, filepath.Join(dir, name), root)
			require.NoError(t, os.Symlink(name, filepath.Join(dir, "..data_tmp")))
			require.NoError(t, os.Rename(filepath.Join(dir, "..data_tmp"), filepath.Join(dir, "..data")))
			require.NoError(t, os.RemoveAll(filepath.Join(dir, fmt.Sprint("..", version-1))))
		}
		update(1, root.node(t, day))
		for _, name := range []string{CAFile, CertificateFile, KeyFile} {
			require.NoError(t, os.Symlink(filepath.Join("..data", name), filepath.Join(dir, name)))
		}
		node, err := Load(dir, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		renewed := root.node(t, 2*day)
		update(2, renewed)
		node.Refresh()
		require.Equal(t, renewed.cert.NotAfter, node.Expires())
	})
}

// No contents of the files make parsing panic, and a key is only ever paired with its certificate.
func FuzzParse(f *testing.F) {
	a, _, err := NewCA("mine", time.Now())
	require.NoError(f, err)
	certificate, key, err := a.Issue(NodeIdentity("mine", 1), nil, time.Now())
	require.NoError(f, err)
	f.Add(string(a.Certificate), string(certificate), string(key))
	f.Add("-----BEGIN CERTIFICATE-----\n", string(key), string(certificate))
	f.Fuzz(func(t *testing.T, authorities, certificate, key string) {
		if l, err := new(Credentials).parse(files{cas: authorities, certificate: certificate, key: key}); err == nil {
			require.True(t, l.certificate.Leaf.Equal(l.chain[0]))
			require.NotNil(t, l.validity.Root)
		}
	})
}
