package etcdclients

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/embed"
)

// contents is what a move must keep.
type contents struct {
	Header struct{ Revision int64 }
	Kvs    []*mvccpb.KeyValue
	// leases has the granted TTL of each lease.
	leases map[string]int64
}

func contentsOf(etcdctl tool) contents {
	c := parse[contents](etcdctl.t, etcdctl.must("get", "--prefix", "", "-w", "json"))
	c.leases = map[string]int64{}
	for _, id := range strings.Split(etcdctl.must("lease", "list"), "\n")[1:] {
		c.leases[id] = parse[struct {
			TTL int64 `json:"granted-ttl"`
		}](etcdctl.t, etcdctl.must("lease", "timetolive", id, "-w", "json")).TTL
	}
	return c
}

// A kube-apiserver with kubeadm's certificates moves from etcd to Holdfast and back, by the steps
// of docs/etcd/move.md. Only its endpoints change.
func TestKubeAPIServerMovesThereAndBack(t *testing.T) {
	requireNightly(t, "kube-apiserver", "kubectl", "kubeadm")
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	// With a version and an address, kubeadm needs neither the internet nor a default route.
	config := fmt.Sprintf(`apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: 192.0.2.1}
nodeRegistration: {name: test, criSocket: "unix://%s"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: %s
certificatesDir: %q
`, in("none"), tool{t, []string{"kubeadm"}}.must("version", "-o", "short"), dir)
	require.NoError(t, os.WriteFile(in("kubeadm.yaml"), []byte(config), 0o600))
	for _, name := range []string{"etcd-ca", "etcd-server", "etcd-healthcheck-client", "apiserver-etcd-client"} {
		tool{t, []string{"kubeadm"}}.must("init", "phase", "certs", name, "--config", in("kubeadm.yaml"))
	}
	etcdutl := tool{t, []string{buildTool(t, "etcdutl")}}
	anyEtcdctl := tool{t, []string{
		buildTool(t, "etcdctl"), "--dial-timeout", "1m", "--command-timeout", "1m",
		"--cacert", in("etcd/ca.crt"), "--cert", in("etcd/healthcheck-client.crt"), "--key", in("etcd/healthcheck-client.key"),
	}}
	etcdctl := func(address string) tool { return tool{t, anyEtcdctl.with("--endpoints", "https://"+address)} }
	startSecureEtcd := func(data string) string {
		return startEtcdWith(t, func(cfg *embed.Config) {
			cfg.Dir = in(data)
			cfg.ListenClientUrls[0].Scheme = "https"
			cfg.ClientTLSInfo = transport.TLSInfo{
				CertFile: in("etcd/server.crt"), KeyFile: in("etcd/server.key"), TrustedCAFile: in("etcd/ca.crt"), ClientCertAuth: true,
			}
		})
	}

	// use runs a kube-apiserver, which must find the objects of its predecessors, and changes them.
	var objects string
	use := func(name string, addresses ...string) {
		kubectl, server := startAPIServer(t, "--etcd-servers", "https://"+strings.Join(addresses, ",https://"), "--etcd-cafile", in("etcd/ca.crt"),
			"--etcd-certfile", in("apiserver-etcd-client.crt"), "--etcd-keyfile", in("apiserver-etcd-client.key"))
		list := []string{"get", "configmaps,events", "-o", "jsonpath={.items[*].metadata['name', 'uid', 'resourceVersion']}"}
		require.Equal(t, objects, kubectl.must(list...))
		kubectl.must("create", "configmap", name)
		kubectl.must("label", "configmaps", "--all", name+"=seen")
		event := `{"apiVersion": "v1", "kind": "Event", "metadata": {"name": %q}, "involvedObject": {"kind": "Pod", "namespace": "default", "name": "p"}}`
		_, err := kubectl.try(fmt.Sprintf(event, name), "create", "--validate=false", "-f", "-")
		require.NoError(t, err)
		kubectl.must("create", "configmap", "deleted")
		kubectl.must("delete", "configmap", "deleted")
		objects = kubectl.must(list...)
		require.Contains(t, objects, name)
		require.NoError(t, server.Kill())
	}

	old := startSecureEtcd("old")
	use("before", old)
	etcdctl(old).must("snapshot", "save", in("etcd.db"))
	nodes := startClusterWith(t, 3, 2, "", func(_ uint64, argv []string) []string { return append(argv, "--etcd-tls-dir", "test="+in("etcd")) })
	tool{t, []string{*program}}.must("import", "--keyspace", "test", in("etcd.db"), "--endpoints", nodes.Addresses()[0], "--timeout", "1m")
	require.Equal(t, contentsOf(etcdctl(old)), contentsOf(etcdctl(nodes.ports[0])))

	use("during", nodes.ports...)
	etcdctl(nodes.ports[1]).must("snapshot", "save", in("back.db"))
	want := contentsOf(etcdctl(nodes.ports[2]))
	require.GreaterOrEqual(t, len(want.leases), 2)
	status := parse[struct{ Revision, TotalKey int64 }](t, etcdutl.must("snapshot", "status", in("back.db"), "-w", "json"))
	require.Equal(t, want.Header.Revision, status.Revision)
	require.Len(t, want.Kvs, int(status.TotalKey))
	etcdutl.must("snapshot", "restore", in("back.db"), "--data-dir", in("new"))
	back := startSecureEtcd("new")
	require.Equal(t, want, contentsOf(etcdctl(back)))
	use("after", back)
	t.Logf("%d keys and %d leases came back at revision %d", len(want.Kvs), len(want.leases), want.Header.Revision)
}
