package cli_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// The certificates of a keyspace protect nothing while the main port is open to other machines.
func TestCommandsWarnOfAnOpenMainPort(t *testing.T) {
	const warning = "anybody who reaches the main port of node 1 can export and change keyspace k8s without a certificate"
	for _, exposed := range []bool{true, false} {
		status := &kvpb.NodeStatus{
			Node: 1, ClusterName: "mine", Security: &kvpb.Security{Exposed: exposed},
			EtcdPorts: []*kvpb.EtcdPort{{Keyspace: "k8s", CertificateExpires: 1 << 32}, {Keyspace: "plain"}},
		}
		p := offline(t)
		p.env["HOLDFAST_ENDPOINTS"] = testnode.Stub(t, status, nil)
		_, out, _ := p.run("check", "cluster", "--timeout", "5m")
		require.Equal(t, exposed, strings.Contains(out, warning), out)
		// The stub has no keys, so the import fails after its warning.
		_, _, talk := p.run("import", "--keyspace", "k8s", "--timeout", "10ms", usersSnapshot)
		require.Equal(t, exposed, strings.Contains(talk, warning), talk)
	}
}
