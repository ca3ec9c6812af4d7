package secure

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// version1 returns a file that OpenSSL 3.0 has made without extensions, which Go cannot do: a CA,
// two of its clients, and a list that revokes one of them.
func version1(t *testing.T, name string) []byte {
	data, err := os.ReadFile(filepath.Join("testdata", "version1", name))
	require.NoError(t, err)
	return data
}

func version1Chain(t *testing.T, name string) []*x509.Certificate {
	chain, err := ParseCertificates(version1(t, name))
	require.NoError(t, err)
	return chain
}

// loadPort loads the directory of a port with a certificate of its own, and the given files.
func loadPort(t *testing.T, files map[string]string) (*Credentials, error) {
	dir := t.TempDir()
	ca := rootCA(t, "server", year)
	ca.node(t, year).install(t, dir, ca)
	for name, content := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return LoadForeign(dir, slog.New(slog.DiscardHandler))
}

func verifyClient(c *Credentials, chain ...*x509.Certificate) error {
	_, err := c.TrustedCAs().Verify(chain, chain[0].NotAfter.Add(-day), x509.ExtKeyUsageClientAuth)
	return err
}

// SEC-8: a port starts with each file that etcd starts with, and admits the same clients.
func TestPortsAcceptTheTrustFilesOfEtcd(t *testing.T) {
	root := rootCA(t, "root", 2*year)
	intermediate := sign(t, root, -day, 2*year, nil, asCA("intermediate"))
	client := root.user(t, year)
	plain := string(bundleOf(root))
	for name, c := range map[string]struct {
		file   string
		client *x509.Certificate
	}{
		"version 1":        {string(version1(t, "ca.crt")), version1Chain(t, "client.crt")[0]},
		"an intermediate":  {string(bundleOf(intermediate)), intermediate.user(t, year).cert},
		"a client itself":  {string(bundleOf(client)), client.cert},
		"a server as well": {string(bundleOf(root.node(t, year), root)), client.cert},
		"an expired CA":    {string(bundleOf(rootCA(t, "old", -day), root)), client.cert},
		"comments":         {"# etcd\r\nsubject=root\n" + plain + "# -----BEGIN CERTIFICATE-----\n", client.cert},
		"another label":    {strings.ReplaceAll(plain, "CERTIFICATE", "X509 CERTIFICATE"), client.cert},
		"a truncated CA":   {plain + plain[:100], client.cert},
	} {
		port, err := loadPort(t, map[string]string{CAFile: c.file})
		require.NoError(t, err, name)
		require.NoError(t, verifyClient(port, c.client), name)
		require.Error(t, verifyClient(port, rootCA(t, "root", year).user(t, year).cert), name)
	}

	port, err := loadPort(t, map[string]string{CAFile: string(bundleOf(client))})
	require.NoError(t, err)
	require.Error(t, verifyClient(port, client.user(t, year).cert), "a client that is trusted by itself issues nothing")
	_, err = loadPort(t, map[string]string{CAFile: "# nothing\n"})
	require.ErrorContains(t, err, "no certificate")
}

// SEC-3: a bundle that is being written does not lock out the clients of its last CA.
func TestPortsIgnoreHalfWrittenBundles(t *testing.T) {
	second := rootCA(t, "second", 2*year)
	whole := bundleOf(rootCA(t, "first", year), second)
	port, err := loadPort(t, map[string]string{CAFile: string(whole)})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(port.dir, CAFile), whole[:len(whole)-100], 0o600))
	port.Refresh()
	require.True(t, port.ReloadFailed())
	require.NoError(t, verifyClient(port, second.user(t, year).cert))
}

// SEC-8: both formats of a list revoke their certificates, and a broken list is never ignored.
func TestPortsReadListsOfRevokedCertificates(t *testing.T) {
	ca := string(version1(t, "ca.crt"))
	text := version1(t, "ca.crl")
	block, _ := pem.Decode(text)
	for _, list := range [][]byte{text, block.Bytes, bytes.Repeat(text, 2*maxFileBytes/len(text))} {
		port, err := loadPort(t, map[string]string{CAFile: ca, revocationFile: string(list)})
		require.NoError(t, err)
		require.NoError(t, verifyClient(port, version1Chain(t, "client.crt")...))
		require.ErrorContains(t, verifyClient(port, version1Chain(t, "revoked.crt")...), "serial number 12 is revoked")
	}
	for _, broken := range []string{"", ca, string(text[:100]), string(block.Bytes[:100])} {
		_, err := loadPort(t, map[string]string{CAFile: ca, revocationFile: broken})
		require.ErrorContains(t, err, revocationFile)
	}
}
