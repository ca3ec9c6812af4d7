package cli_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// An export must not be taken for a copy of all data.
func TestExportSaysThatItLeavesOutKeyspaces(t *testing.T) {
	p, _ := startWithPrefixUser(t, "--read")
	_, talk := p.succeed(t, "export")
	require.NotContains(t, talk, "keyspaces")

	p.output("import --keyspace k8s " + etcdDump)
	_, talk = p.succeed(t, "export")
	require.Contains(t, talk, "leaves out the cluster's keyspaces")
}
