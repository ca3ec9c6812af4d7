package released

import (
	"archive/tar"
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/testsuite/live"
)

var record = flag.String("record", "", "write testdata/COMMIT.tar.zst with the program of this released commit")

// TestRecordRelease has a released program write its sets. Only that program's commands and
// its gRPC services touch the data.
func TestRecordRelease(t *testing.T) {
	if *record == "" {
		t.Skip("only for a release: see CONTRIBUTING.md")
	}
	binary, root := releasedPrograms(t)[*record], t.TempDir()
	for _, s := range sets {
		if s.commit == *record {
			s.record(t, binary, root)
		}
	}
	f, err := os.OpenFile(filepath.Join("testdata", *record+".tar.zst"), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	require.NoError(t, err)
	packed, err := zstd.NewWriter(f, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(64<<20))
	require.NoError(t, err)
	archive := tar.NewWriter(packed)
	require.NoError(t, errors.Join(archive.AddFS(os.DirFS(root)), archive.Close(), packed.Close(), f.Close()))
}

// record writes the set to root/NAME, and its keys to root/NAME.keys.json.
func (s set) record(t *testing.T, binary, root string) {
	ctx, dir := patience(t, 10*time.Minute), filepath.Join(root, s.name)
	require.NoError(t, os.Mkdir(dir, 0o700))
	if s.secure {
		recordCertificates(ctx, t, binary, dir)
	}
	c := s.newSite(t, binary, dir, 3)
	require.NoError(t, c.StartAll(ctx, c.Ids()...))
	if s.partitions > 0 {
		require.NoError(t, c.AtRest(ctx, c.Ids()...))
	}
	run := func(args ...string) { c.run(ctx, t, append(args, "--timeout", "1m")...) }
	for from := 0; from < 150; from += 50 {
		args := []string{"put"}
		for i := from; i < from+50; i++ {
			args = append(args, fmt.Sprint("user/", i), fmt.Sprint("value ", i))
		}
		run(args...)
	}
	for range 3 { // more than compactSoon
		run("put", "large", strings.Repeat("0123456789", 6000), "binary\xff", "\xfe\x01", "probe", "1")
	}
	run("put", ttlKey, "expires", "--ttl", longTTL.String())
	run("incr", counterKey, "40")
	run("txn", "put account/a 100", "put account/b 100", "put account/c 100", "put account/d 100")
	if s.secure {
		recordUsers(ctx, t, c)
	}
	if s.hasStoreLease() {
		recordStoreLease(ctx, t, c)
	}
	c.keyspaces.each(ctx, t, c.operator, keyspace.recordStart)
	if s.hasTenant() {
		recordTenant(ctx, t, c)
	}
	if s.hasReplacement() {
		recordReplacement(ctx, t, c)
	}
	require.NoError(t, os.Mkdir(c.path("backups"), 0o700))
	run("backup", "create", c.path("backups"), "--rate", "0")

	run("incr", counterKey, "2")
	run("txn", "incr account/a -30", "incr account/b 10", "incr account/c 10", "incr account/d 10")
	for _, key := range erased {
		run("delete", key)
	}
	c.keyspaces.each(ctx, t, c.operator, keyspace.recordRest)
	recordWatch(ctx, t, c)
	run("put", missedKey, "after the position")
	run("backup", "create", c.path("backups"), "--rate", "0")

	output := filepath.Join(t.TempDir(), "lock")
	kill := c.background(ctx, t, output, "lock", lockName, "--ttl", longTTL.String(), "--", "sh", "-c", "echo holding; cat")
	awaitText(ctx, t, output, "holding")
	kill()
	keys := c.run(ctx, t, "scan", "--limit", "0", "-o", "json")
	require.NoError(t, os.WriteFile(dir+".keys.json", []byte(keys.Stdout), 0o600))
	end := c.Stop
	if s.killed {
		end = c.Kill9
	}
	require.NoError(t, end(ctx, c.Ids()...))
	for _, id := range c.Ids() {
		require.NoError(t, errors.Join(os.Rename(c.Data(id), c.path(fmt.Sprint(id))), os.Remove(c.Data(id)+".log")))
	}
}

// recordWatch leaves the position file of a watch that has seen the state of all partitions.
func recordWatch(ctx context.Context, t *testing.T, c *site) {
	output := filepath.Join(t.TempDir(), "watch")
	kill := c.background(ctx, t, output, "watch", "--prefix", watchedPrefix, "--resume", c.path("position"), "--state")
	for i := range 12 { // the position is saved after an event is printed, and before the next one is
		key := fmt.Sprint(watchedPrefix, "seen-", i)
		c.run(ctx, t, "put", key, "before the position")
		awaitText(ctx, t, output, key)
	}
	c.run(ctx, t, "put", watchedPrefix+"last", "at the position")
	awaitText(ctx, t, output, watchedPrefix+"last")
	kill()
}

func recordUsers(ctx context.Context, t *testing.T, c *site) {
	c.run(ctx, t, "access", "user", "app", "gone", "--prefix", "user/", "--read", "--write")
	c.run(ctx, t, "access", "user", "reader", "--prefix", "user/", "--read")
	for _, name := range []string{"reader", "gone"} {
		require.NoError(t, os.WriteFile(c.path(name+".token"), []byte(c.run(ctx, t, "access", "token", name).Stdout), 0o600))
	}
	c.run(ctx, t, "access", "revoke", "gone")
	c.run(ctx, t, "access", "revoke", "former", "--role", "operator")
}

// recordCertificates has the released program create certificates, and then signs them again for
// the years 2000 to 2200, so that no test depends on the date. Keys, names and extensions stay as
// they are.
func recordCertificates(ctx context.Context, t *testing.T, binary, dir string) {
	caDir, certs := filepath.Join(t.TempDir(), "ca"), filepath.Join(dir, "certs")
	exit, err := live.Exec(ctx, "", binary, "certs", "create", "--cluster", cluster, "--ca-dir", caDir, "--dir", certs,
		"--nodes", "1=127.0.0.1,2=127.0.0.1,3=127.0.0.1", "--users", "app,gone", "--operators", "former")
	require.NoError(t, err)
	require.Zero(t, exit.Code, exit)
	read := func(file string) []byte {
		content, err := os.ReadFile(file)
		require.NoError(t, err)
		block, _ := pem.Decode(content)
		return block.Bytes
	}
	key, err := x509.ParsePKCS8PrivateKey(read(filepath.Join(caDir, "ca.key")))
	require.NoError(t, err)
	ca, err := x509.ParseCertificate(read(filepath.Join(caDir, "ca.crt")))
	require.NoError(t, err)
	files, err := filepath.Glob(filepath.Join(certs, "*", "*.crt"))
	require.NoError(t, err)
	for _, file := range files {
		cert, err := x509.ParseCertificate(read(file))
		require.NoError(t, err)
		cert.NotBefore, cert.NotAfter = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
		cert.ExtraExtensions = cert.Extensions
		der, err := x509.CreateCertificate(rand.Reader, cert, ca, cert.PublicKey, key)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	}
}
