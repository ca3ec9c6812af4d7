package certs

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/secure"
)

const year = 365 * 24 * time.Hour

// contents returns all files below a directory.
func contents(t *testing.T, dir string) map[string]string {
	all := map[string]string{}
	for name := range files(t, dir) {
		data, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		all[name] = string(data)
	}
	return all
}

// cluster makes the certificates of a node, a user and the first operator.
func cluster(t *testing.T, now time.Time) (dir string) {
	dir = t.TempDir()
	o := options(dir)
	o.Cluster, o.Nodes, o.Users = "mine", []string{"1=10.0.0.1", "1=db1.example"}, []string{"app"}
	made, _, err := Create(o, now)
	require.NoError(t, err)
	require.Len(t, made, 3)
	return dir
}

func write(t *testing.T, path, data string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(path, []byte(data), 0o600))
}

// CERTS-3, CERTS-4: with the wrong CA or the wrong directory, nothing is written.
func TestWorkingFilesAreNeverReplacedByMistake(t *testing.T) {
	dir, other := cluster(t, time.Now()), cluster(t, time.Now())
	write(t, filepath.Join(dir, "certs", "user-pending", secure.KeyFile), "a key that waits for its certificate")
	write(t, filepath.Join(dir, "certs", "user-web", secure.CertificateFile), contents(t, other)["ca/ca.crt"])
	before := contents(t, dir)
	for _, x := range []struct {
		why, ca string
		o       Options
	}{
		{"there is no CA in", filepath.Join(dir, "missing"), Options{Users: []string{"new"}}},
		{"there is no CA in", filepath.Join(dir, "missing"), Options{Renew: true}},
		{`has the certificate of operator operator of cluster "mine"`, filepath.Join(dir, "missing"), Options{Cluster: "yours", Users: []string{"new"}}},
		{"does not trust the CA in", filepath.Join(other, "ca"), Options{Users: []string{"new"}}},
		{"does not trust the CA in", filepath.Join(other, "ca"), Options{Nodes: []string{"1=10.0.0.1"}}},
		{"has a key, but no certificate", filepath.Join(dir, "ca"), Options{Users: []string{"app", "pending"}}},
		{"is not for Holdfast", filepath.Join(dir, "ca"), Options{Users: []string{"app", "web"}}},
		{"is the directory of a CA", filepath.Join(dir, "certs", "user-new"), Options{Cluster: "yours", Users: []string{"new"}}},
		{"cannot read the certificate authority", filepath.Join(dir, "certs", "node-1"), Options{Users: []string{"new"}}},
	} {
		x.o.Dir, x.o.CADir = filepath.Join(dir, "certs"), x.ca
		_, _, err := Create(x.o, time.Now())
		require.ErrorContains(t, err, x.why)
		require.Equal(t, before, contents(t, dir), x.why)
	}
	o := options(dir)
	o.Renew = true
	_, _, err := Create(o, time.Now().Add(11*year))
	require.ErrorContains(t, err, "expired on")
	_, _, err = Create(o, time.Now().Add(-year))
	require.ErrorContains(t, err, "does not trust")
	require.Equal(t, before, contents(t, dir))
}

// CERTS-4: at each step of the CA rotation in docs/operate/security.md, every directory accepts the
// certificates of this step and of the step before. That includes names added along the way.
func TestTheCARotatesWithoutAnOutage(t *testing.T) {
	dir := cluster(t, time.Now())
	o := options(dir)
	o.CADir = filepath.Join(dir, "new-ca")
	var previous, present directories
	step := func(change func()) {
		t.Helper()
		change()
		var err error
		previous = present
		present, err = survey(o.Dir)
		require.NoError(t, err)
		all := slices.Concat(previous, present)
		for _, a := range all {
			for _, b := range all {
				require.True(t, a.accepts(b.chain, time.Now()), "%s rejects %s", a.path, b.path)
			}
		}
	}
	create := func(change func(*Options), count int) func() {
		return func() {
			o := o
			change(&o)
			made, _, err := Create(o, time.Now())
			require.NoError(t, err)
			require.Len(t, made, count)
		}
	}
	trust := func(keepOld bool) func() {
		return func() {
			for _, d := range present {
				bundle := contents(t, dir)["new-ca/ca.crt"]
				if keepOld {
					bundle = string(d.authorities) + bundle
				}
				write(t, filepath.Join(d.path, secure.CAFile), bundle)
			}
		}
	}
	step(create(func(*Options) {}, 0))
	step(trust(true))
	step(func() {}) // the new bundle has reached everybody
	step(create(func(o *Options) { o.Nodes = []string{"2=10.0.0.2"} }, 1))
	step(create(func(o *Options) { o.Operators = []string{"operator"} }, 2))
	step(create(func(o *Options) { o.Renew = true }, 5))
	step(trust(false))
	step(create(func(o *Options) { o.Users = []string{"late"} }, 1))
	for _, d := range present {
		require.Len(t, d.bundle.Certificates, 1, d.path)
	}
	require.Subset(t, present[0].hosts(), []string{"10.0.0.1", "db1.example", "localhost"})
}

// Directories that have missed the new CA are named when others are renewed with it.
func TestDirectoriesWithoutTheNewCAAreNamed(t *testing.T) {
	dir := cluster(t, time.Now())
	o := options(dir)
	o.CADir = filepath.Join(dir, "new-ca")
	_, _, err := Create(o, time.Now())
	require.NoError(t, err)
	all := contents(t, dir)
	for _, name := range []string{"node-1", "operator"} {
		write(t, filepath.Join(o.Dir, name, secure.CAFile), all["ca/ca.crt"]+all["new-ca/ca.crt"])
	}
	o.Nodes = []string{"1=10.0.0.1"}
	made, _, err := Create(o, time.Now())
	require.NoError(t, err)
	require.Equal(t, []string{filepath.Join(o.Dir, "user-app")}, distrusting(o.Dir, made, time.Now()))
}

// A cluster whose CA has expired gets a new CA and new certificates with one command.
func TestAnExpiredCAIsReplacedAtOnce(t *testing.T) {
	o := options(cluster(t, time.Now().Add(-11*year)))
	o.CADir, o.Renew = t.TempDir(), true
	made, first, err := Create(o, time.Now())
	require.NoError(t, err)
	require.True(t, first)
	require.Len(t, made, 3)
	for _, m := range made {
		require.True(t, m.Expires.After(time.Now().Add(4*year)))
	}
}

// CERTS-5: a renewal that is interrupted after any step leaves a directory that works, and that the
// next renewal completes. The key is new, and its file keeps its mode.
func TestInterruptedRenewalsLeaveWorkingFiles(t *testing.T) {
	dir := cluster(t, time.Now())
	o := options(dir)
	o.Users = []string{"app"}
	keyPath := filepath.Join(o.Dir, "user-app", secure.KeyFile)
	require.NoError(t, os.Chmod(keyPath, 0o640))
	before := contents(t, dir)
	for _, steps := range []int{1, 1, 1, 1, 1, 1, 2, 1, 3} {
		ca, err := o.authority(nil, time.Now())
		require.NoError(t, err)
		orders, err := o.orders(ca, nil, time.Now())
		require.NoError(t, err)
		x := orders[0]
		require.NoError(t, x.prepare(&o, ca, nil, time.Now()))
		require.Len(t, x.files, 3)
		x.files = x.files[:steps]
		require.NoError(t, x.write())
		_, err = secure.Load(x.dir, nil)
		require.NoError(t, err)
	}
	after := contents(t, dir)
	require.Len(t, after, len(before))
	require.NotContains(t, after["certs/user-app/tls.key"], before["certs/user-app/tls.key"])
	require.Len(t, after["certs/user-app/tls.key"], len(before["certs/user-app/tls.key"]))
	if runtime.GOOS != "windows" {
		require.EqualValues(t, 0o640, files(t, dir)["certs/user-app/tls.key"])
	}
}

func TestShowNamesWhatLimitsACertificate(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	s := Shown{Cluster: "mine", For: "node 1", Expires: now.Add(year)}
	require.Equal(t, "node 1 of cluster mine  until 2031-01-01", s.line(now))
	s.ValidFrom, s.ExpiresWith, s.CA, s.TrustedCAs = now.Add(time.Hour), "CN=company", "ab", []string{"ab", "cd"}
	require.Equal(t, "node 1 of cluster mine  NOT VALID BEFORE 2030-01-01 01:00:00 UTC, until 2031-01-01, with its CA (CN=company)  issued by CA ab, one of 2 in ca.crt", s.line(now))
}
