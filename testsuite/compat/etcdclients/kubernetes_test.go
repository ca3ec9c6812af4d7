package etcdclients

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/internal/testport"
)

// The module with Kubernetes' storage layer, and the number of tests that the layer has there.
const (
	apiserverModule = "k8s.io/apiserver@v0.37.2"
	storageTests    = 70
)

// pagesTest is the test that testdata/pages adds to the storage layer.
const pagesTest = "TestPagesEndOnHoldfastsBoundaries"

// ECLI-6.
func TestKubernetesStorageTestsPass(t *testing.T) {
	runStorageTests(t, storageTests, "-skip="+pagesTest)
}

// ECLI-6.
func TestKubernetesListsInPages(t *testing.T) {
	runStorageTests(t, 1, "-run="+pagesTest)
}

// runStorageTests runs some tests in a copy of the storage layer, and expects that many to pass.
func runStorageTests(t *testing.T, want int, selection string) {
	requireNightly(t)
	dir := t.TempDir()
	module := parse[struct{ Dir string }](t, tool{t, []string{"go", "-C", dir}}.must("mod", "download", "-json", apiserverModule))
	require.NoError(t, os.CopyFS(dir, os.DirFS(module.Dir)))
	storage := filepath.Join(dir, "pkg/storage/etcd3")
	require.NoError(t, os.RemoveAll(filepath.Join(storage, "testserver")))
	require.NoError(t, os.CopyFS(filepath.Join(storage, "testserver"), os.DirFS("testdata/testserver")))
	require.NoError(t, os.CopyFS(storage, os.DirFS("testdata/pages")))

	var addresses, output strings.Builder
	for range 20 {
		fmt.Fprintf(&addresses, "%s,%s ", testport.Address(t), testport.Address(t))
	}
	err := process.Run(t.Context(), process.Command{
		Argv: []string{"go", "test", "-mod=mod", "-vet=off", "-count=1", "-timeout=30m", "-v", selection, "."},
		Env:  append(os.Environ(), "TESTSERVER_PROGRAM="+*program, "TESTSERVER_ADDRESSES="+addresses.String()),
		Dir:  storage, Stdout: &output, Stderr: &output,
	})
	if passed := strings.Count(output.String(), "\n--- PASS: "); err != nil || passed != want {
		t.Log(regexp.MustCompile(`(?m)^ *(=== |--- PASS).*\n`).ReplaceAllString(output.String(), ""))
		t.Errorf("%d of %d tests have passed: %v", passed, want, err)
	}
}

// startAPIServer returns kubectl for a kube-apiserver that is ready.
func startAPIServer(t *testing.T, flags ...string) (tool, daemon) {
	dir, address, token := t.TempDir(), testport.Address(t), rand.Text()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	der, err := x509.MarshalECPrivateKey(key)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "key"), pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "tokens"), []byte(token+",admin,admin,system:masters\n"), 0o600))
	host, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	server := startDaemon(t, dir, append([]string{
		"kube-apiserver", "--bind-address", host, "--advertise-address", host, "--secure-port", port, "--cert-dir", ".",
		"--endpoint-reconciler-type", "none", "--service-cluster-ip-range", "10.0.0.0/24",
		"--token-auth-file", "tokens", "--authorization-mode", "RBAC", "--service-account-issuer", "test",
		"--service-account-key-file", "key", "--service-account-signing-key-file", "key",
	}, flags...)...)
	kubectl := tool{t, []string{
		"kubectl", "--kubeconfig", os.DevNull, "--cache-dir", filepath.Join(dir, "cache"), "--server", "https://" + address,
		"--certificate-authority", filepath.Join(dir, "apiserver.crt"), "--token", token,
	}}
	kubectl.await("readyz check passed", "get", "--raw", "/readyz?verbose")
	kubectl.await("Active", "get", "namespace", "default")
	return kubectl, server
}

// ECLI-7.
func TestKubeAPIServerSurvivesFaults(t *testing.T) {
	requireNightly(t, "kube-apiserver", "kubectl")
	const maps = "/api/v1/namespaces/default/configmaps"
	nodes := startCluster(t, 3, 2, "")
	kubectl, _ := startAPIServer(t, "--etcd-servers", nodes.urls(), "--etcd-compaction-interval", "20s",
		"--event-ttl", "5s", "--lease-reuse-duration-seconds", "1")
	// An attempt with an unknown outcome may have created the object.
	create := func(manifest string) {
		eventually(t, manifest, func() error {
			_, err := kubectl.try(manifest, "create", "--validate=false", "-f", "-")
			if err != nil && strings.Contains(err.Error(), "AlreadyExists") {
				return nil
			}
			return err
		})
	}
	configMap := func(name, version, value string) string {
		return fmt.Sprintf(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": %q, "resourceVersion": %q}, "data": {"a": %q}}`, name, version, value)
	}

	first := kubectl.must("create", "configmap", "first", "-o", "jsonpath={.metadata.resourceVersion}")
	watcher := startDaemon(t, "", kubectl.with("get", "--raw", maps+"?watch=1&resourceVersion="+first)...)
	kubectl.fails("already exists", "create", "configmap", "first")
	_, err := kubectl.try(configMap("first", first, "1"), "replace", "--validate=false", "-f", "-")
	require.NoError(t, err)
	_, err = kubectl.try(configMap("first", first, "2"), "replace", "--validate=false", "-f", "-")
	require.ErrorContains(t, err, "Conflict")
	create(configMap("second", "", ""))
	page := parse[struct{ Metadata struct{ Continue string } }](t, kubectl.must("get", "--raw", maps+"?limit=1"))
	kubectl.must("delete", "configmap", "second")
	require.Contains(t, kubectl.must("get", "--raw", maps+"?continue="+page.Metadata.Continue), `"second"`, "pages have one revision")

	events, names := []string{"MODIFIED first", "ADDED second", "DELETED second"}, []string{"configmap/first"}
	nodes.disturb(func() {
		name := fmt.Sprint("map", len(names))
		create(configMap(name, "", ""))
		events, names = append(events, "ADDED "+name), append(names, "configmap/"+name)
		// The newest revision is now of another resource, so the cache needs a progress notification.
		create(fmt.Sprintf(`{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": %q}}`, name))
		var list string
		eventually(t, "a list", func() (err error) {
			list, err = kubectl.try("", "get", "configmaps", "-o", "name", "--chunk-size", "0")
			return err
		})
		require.Equal(t, names, strings.Fields(list))
	})
	fromCache := regexp.MustCompile(`consistent_read_total\{fallback="false",.*resource="configmaps",success="true"`)
	require.True(t, fromCache.MatchString(kubectl.must("get", "--raw", "/metrics")), "no list came from the cache")

	create(`{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "ropes.example.com"},
		"spec": {"group": "example.com", "scope": "Cluster", "names": {"plural": "ropes", "kind": "Rope"},
		"versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}}]}}`)
	create(`{"apiVersion": "example.com/v1", "kind": "Rope", "metadata": {"name": "anchor"}}`)
	kubectl.await("rope.example.com/anchor", "get", "ropes", "-o", "name")
	create(`{"apiVersion": "v1", "kind": "Event", "metadata": {"name": "brief"}, "involvedObject": {"kind": "Pod", "namespace": "default", "name": "p"}}`)
	kubectl.await("NotFound", "get", "event", "brief")
	kubectl.await("Expired", "get", "--raw", maps+"?resourceVersionMatch=Exact&resourceVersion="+first)

	var seen []string
	for _, match := range regexp.MustCompile(`\{"type":"(\w+)".*?"name":"(\w+)"`).FindAllStringSubmatch(watcher.output(), -1) {
		seen = append(seen, match[1]+" "+match[2])
	}
	require.Equal(t, events, seen, watcher.output())
}
