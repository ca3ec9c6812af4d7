package recovercmd

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/recovery"
)

// endless repeats one byte.
type endless byte

func (e endless) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = byte(e)
	}
	return len(b), nil
}

// Goal: no file makes the commands use unbounded memory.
func TestOversizedFilesAreRejected(t *testing.T) {
	var x recovery.Inspection
	require.ErrorContains(t, decode(io.MultiReader(strings.NewReader(`{"cluster":"`), endless('a')), &x), "larger than 32 MiB")
	require.ErrorContains(t, decode(strings.NewReader(`{"replicas":[`+strings.Repeat("{},", 1<<20)+"{}]}"), &x), "more than 262144 values")
	require.ErrorContains(t, decode(strings.NewReader("\n"), &x), "it is empty")
	require.NoError(t, decode(strings.NewReader("\xef\xbb\xbf{\"node\": 4}\r\n"), &x))
	require.EqualValues(t, 4, x.Node)
}

// Goal: no plan that passes its check makes the commands panic.
func FuzzPlan(f *testing.F) {
	f.Add([]byte(`{}`))
	f.Add([]byte(`{"version":1,"level":7,"id":"1","cluster":"new","nodes":[{"node":1,"store":"1"}],"groups":[{"group":1,"node":1,"index":1}]}`))
	f.Fuzz(func(_ *testing.T, data []byte) {
		var p recovery.Plan
		if decode(bytes.NewReader(data), &p) == nil && p.Check() == nil {
			streams := &style.Streams{Out: io.Discard, Err: io.Discard}
			printCost(streams, &p)
			printStart(streams, &p, "old", "new", true)
		}
	})
}
