package certs

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/secure"
)

func options(dir string) Options {
	return Options{Dir: filepath.Join(dir, "certs"), CADir: filepath.Join(dir, "ca")}
}

// files lists what is below a directory, with the modes.
func files(t *testing.T, dir string) map[string]fs.FileMode {
	all := map[string]fs.FileMode{}
	require.NoError(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			info, err := d.Info()
			require.NoError(t, err)
			all[strings.TrimPrefix(filepath.ToSlash(path), filepath.ToSlash(dir)+"/")] = info.Mode()
		}
		return err
	}))
	return all
}

// CERTS-1, CERTS-2: the first call creates the CA, and later calls use it.
func TestCertificatesOfAClusterHaveOneCA(t *testing.T) {
	dir := t.TempDir()
	o := options(dir)
	o.Cluster, o.Nodes = "mine", []string{"1=10.0.0.1", "2=db2.example:7001"}
	made, first, err := Create(o, time.Now())
	require.NoError(t, err)
	require.True(t, first)
	require.Len(t, made, 3)

	o = options(dir)
	o.Nodes, o.Users, o.Viewers, o.Operators = []string{"3=10.0.0.3"}, []string{"app1"}, []string{"grafana"}, []string{"jo"}
	made, first, err = Create(o, time.Now())
	require.NoError(t, err)
	require.False(t, first)
	require.Len(t, made, 4)

	authority, err := os.ReadFile(filepath.Join(dir, "ca", secure.CAFile))
	require.NoError(t, err)
	for name, is := range map[string]secure.Identity{
		"node-1": secure.NodeIdentity("mine", 1), "node-3": secure.NodeIdentity("mine", 3),
		"operator": {Cluster: "mine", Role: secure.Operator, Name: "operator"}, "user-app1": {Cluster: "mine", Role: secure.User, Name: "app1"},
	} {
		credentials, err := secure.Load(filepath.Join(dir, "certs", name), nil)
		require.NoError(t, err)
		require.Equal(t, is, credentials.Identity())
		trusted, err := os.ReadFile(filepath.Join(dir, "certs", name, secure.CAFile))
		require.NoError(t, err)
		require.Equal(t, authority, trusted)
	}
	for name, mode := range files(t, dir) {
		if strings.HasSuffix(name, ".key") && runtime.GOOS != "windows" { // It has no such modes.
			require.Zero(t, mode.Perm()&0o077, "%s can be read by others", name)
		}
		require.True(t, name == "ca/ca.key" || !strings.HasSuffix(name, "ca.key"), name)
	}
}

// CERTS-3: a mistake is named, and nothing is written.
func TestMistakesMakeNothing(t *testing.T) {
	dir := t.TempDir()
	for why, change := range map[string]func(*Options){
		`"1" is not of the form ID=HOST`:                 func(o *Options) { o.Nodes = []string{"1"} },
		`"x=10.0.0.1" is not of the form ID=HOST`:        func(o *Options) { o.Nodes = []string{"x=10.0.0.1"} },
		`"0" is not the id of a node`:                    func(o *Options) { o.Nodes = []string{"0=10.0.0.1"} },
		`"a/../b" cannot be used as a directory name`:    func(o *Options) { o.Users = []string{"ok", "a/../b"} },
		`"a\nb" cannot be used as a directory name`:      func(o *Options) { o.Operators = []string{"a\nb"} },
		`the name of the viewer is empty`:                func(o *Options) { o.Viewers = []string{""} },
		`"` + strings.Repeat("x", 200) + `" is too long`: func(o *Options) { o.Users = []string{strings.Repeat("x", 200)} },
	} {
		o := options(dir)
		change(&o)
		_, _, err := Create(o, time.Now())
		require.ErrorContains(t, err, why)
		require.Empty(t, files(t, dir))
	}
	o := options(dir)
	o.Cluster, o.Users = "mine", []string{"app1"}
	_, _, err := Create(o, time.Now())
	require.NoError(t, err)
	before := files(t, dir)
	o.Cluster = "yours"
	_, _, err = Create(o, time.Now())
	require.ErrorContains(t, err, `belongs to cluster "mine", not to "yours"`)
	_, _, err = Create(options(dir), time.Now())
	require.ErrorContains(t, err, "no certificates were requested")
	require.NoError(t, os.Remove(filepath.Join(dir, "ca", secure.CAKeyFile)))
	_, _, err = Create(options(dir), time.Now())
	require.ErrorContains(t, err, "cannot read the certificate authority")
	delete(before, "ca/ca.key")
	require.Equal(t, before, files(t, dir))
}
