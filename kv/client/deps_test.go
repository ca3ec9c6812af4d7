package client

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A program that imports the client gets no server code, and no libraries but gRPC, those for
// protobuf, and the hash.
func TestClientHasFewDependencies(t *testing.T) {
	const format = "{{with .Module}}{{if .Main}}{{$.ImportPath}}{{else}}{{.Path}}{{end}}{{end}}"
	out, err := exec.CommandContext(t.Context(), "go", "list", "-buildvcs=false", "-deps", "-f", format, ".").Output()
	require.NoError(t, err)
	const ours = "github.com/holdfastdb/holdfast/"
	require.Equal(t, []string{
		"github.com/cespare/xxhash/v2",
		ours + "hashing", ours + "internal/semaphore", ours + "internal/sleep",
		ours + "kv/client", ours + "kv/client/core", ours + "kv/env", ours + "kv/feature",
		ours + "kv/flow", ours + "kv/grpcio/dial", ours + "kv/kvop", ours + "kv/kvpb", ours + "kv/ordered", ours + "kv/secure",
		ours + "kv/versions",
		"github.com/planetscale/vtprotobuf",
		"golang.org/x/net", "golang.org/x/sys", "golang.org/x/text", "google.golang.org/genproto/googleapis/rpc", // of gRPC
		"google.golang.org/grpc", "google.golang.org/protobuf",
	}, slices.Compact(slices.Sorted(slices.Values(strings.Fields(string(out))))))
}
