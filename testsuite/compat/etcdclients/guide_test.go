package etcdclients

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/embed"

	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// guideBlocks returns the commands of each console block in docs/etcd/move.md, without their
// output.
func guideBlocks(t *testing.T) (blocks []string) {
	page, err := os.ReadFile("../../../docs/etcd/move.md")
	require.NoError(t, err)
	// A command follows a prompt, and continues after each line that ends with a backslash.
	command := regexp.MustCompile(`(?m)^ *\$ ((?:.*\\\n)*.*)`)
	for _, block := range regexp.MustCompile("(?s)```console\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		var commands []string
		for _, m := range command.FindAllStringSubmatch(block[1], -1) {
			commands = append(commands, m[1])
		}
		blocks = append(blocks, strings.Join(commands, "\n"))
	}
	return blocks
}

// writeEtcdPKI fills a directory with the files that kubeadm keeps in pki/etcd.
func writeEtcdPKI(t *testing.T, dir string) {
	ca, _, err := secure.NewCA("etcd", time.Now())
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ca.crt"), ca.Certificate, 0o600))
	for _, name := range []string{"server", "healthcheck-client"} {
		certificate, key, err := ca.Issue(secure.NodeIdentity("etcd", 1), []string{"127.0.0.1"}, time.Now())
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name+".crt"), certificate, 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name+".key"), key, 0o600))
	}
}

// Goal: the guide leads to a cluster that has etcd's keys, and gives them to nobody without a
// certificate. Method: bash runs the commands of the page, with local addresses and paths.
func TestEtcdctlAndHoldfastFollowTheMigrationGuide(t *testing.T) {
	requireNightly(t, "bash")
	dir, pki := t.TempDir(), t.TempDir()
	in := func(name string) string { return filepath.Join(pki, name) }
	writeEtcdPKI(t, pki)
	old := startEtcdWith(t, func(cfg *embed.Config) {
		cfg.ListenClientUrls[0].Scheme = "https"
		cfg.ClientTLSInfo = transport.TLSInfo{CertFile: in("server.crt"), KeyFile: in("server.key"), TrustedCAFile: in("ca.crt"), ClientCertAuth: true}
	})
	replacements := []string{"10.0.0.1:2379", old, "/etc/kubernetes/pki/etcd", pki, "/etc/holdfast/tls", "tls", "/var/lib/holdfast", "data"}
	for _, host := range []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"} {
		replacements = append(replacements, host+":7001", testport.Address(t), host+":2479", testport.Address(t), host, "127.0.0.1")
	}
	local := strings.NewReplacer(replacements...)
	// Each machine is a directory. The timeouts are for a busy machine.
	prelude := fmt.Sprintf(`cd %q
holdfast() { %q "$@"; }
etcdctl() { %q --dial-timeout 1m --command-timeout 1m "$@"; }
scp() { mkdir "machine-${2#certs/node-}" && cp -r "$2" "machine-${2#certs/node-}/${3#*:}"; }
export HOLDFAST_TIMEOUT=1m HOLDFAST_ELECTION_TIMEOUT=2s
`, dir, *program, buildTool(t, "etcdctl"))
	bash := tool{t, []string{"bash", "-ec"}}
	script := func(blocks ...string) string { return prelude + local.Replace(strings.Join(blocks, "\n")) }

	blocks := guideBlocks(t)
	require.Len(t, blocks, 6)
	certificates, server, settings, rehearsal, move, check := blocks[0], blocks[1], blocks[2], blocks[3], blocks[4], blocks[5]
	bash.must(script(certificates))
	for id := 1; id <= 3; id++ {
		own := strings.NewReplacer("--id 1", fmt.Sprint("--id ", id), "k8s=10.0.0.1", fmt.Sprint("k8s=10.0.0.", id))
		startDaemon(t, dir, bash.with(script(fmt.Sprint("cd machine-", id), own.Replace(server)))...)
	}
	bash.await("OK: cluster", script(settings))
	// The later steps need only the variables. The guide checks the cluster once.
	settings, found := strings.CutSuffix(settings, "\nholdfast check cluster")
	require.True(t, found)
	bash.must(script(settings, "etcdctl --endpoints https://10.0.0.1:2379 put /registry/secrets/db hunter2"))
	require.Contains(t, bash.must(script(settings, rehearsal)), "Dropped keyspace rehearsal with 1 key")
	bash.must(script(settings, move))
	require.Contains(t, bash.must(script(settings, check)), "/registry/secrets/db")

	const export = "holdfast export --keyspace k8s --endpoints 10.0.0.1:7001 > copy.db"
	bash.must(script(settings, export, "grep -q hunter2 copy.db"))
	bash.fails("certificate", script(export))
	bash.fails("certificate", script("etcdctl --endpoints https://10.0.0.1:2479 --cacert /etc/kubernetes/pki/etcd/ca.crt get /registry/secrets/db"))
}
