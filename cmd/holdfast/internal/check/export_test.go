package check

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
)

// An exported history gets the same verdict when it is imported.
func TestExportedHistoryGetsTheSameVerdict(t *testing.T) {
	edn := `{:type :invoke, :process 0, :f :write, :value ["x" "1"]} {:type :ok, :process 0, :f :write, :value ["x" "1"]}
{:type :invoke, :process 0, :f :read, :value ["x" nil]} {:type :ok, :process 0, :f :read, :value ["x" nil]}`
	path := testnode.File(t, "h.edn", edn)
	var out, talk bytes.Buffer
	streams := &style.Streams{Out: &out, Err: &talk}
	require.NoError(t, runExport(t.Context(), streams, path, exportOptions{to: "knossos"}))
	again := testnode.File(t, "again.edn", out.String())
	for _, p := range []string{path, again} {
		code, _, _ := checkHistory(t, "", "at", p)
		require.Equal(t, exit.Violation, code)
	}
	require.Equal(t, exit.Usage, exit.Code(runExport(t.Context(), streams, path, exportOptions{to: "spin"})))
}

// Knossos gets one register at a time: two keys as files, or one key.
func TestKeysAreExportedOneByOne(t *testing.T) {
	dir := t.TempDir()
	text := head + put + strings.NewReplacer(`"id":1`, `"id":2`, `"k"`, `"k/2"`, `"call":1,"return":2`, `"call":3,"return":4`).Replace(put) + `{"end":true,"operations":2}`
	path := testnode.File(t, "h.jsonl", text)
	var out, talk bytes.Buffer
	streams := &style.Streams{Out: &out, Err: &talk}
	require.NoError(t, runExport(t.Context(), streams, path, exportOptions{to: "knossos", dir: dir}))
	require.Empty(t, out.String())
	file, err := os.ReadFile(filepath.Join(dir, "key-0002-k_2.edn"))
	require.NoError(t, err)
	require.NoError(t, runExport(t.Context(), streams, path, exportOptions{to: "knossos", key: "k/2"}))
	require.Equal(t, string(file), out.String())
	require.Contains(t, out.String(), `:f :write, :value "v"`)
	out.Reset()
	require.NoError(t, runExport(t.Context(), streams, path, exportOptions{to: "knossos"}))
	require.Contains(t, out.String(), `:value ["k/2""v"]`)
	require.Contains(t, talk.String(), "--dir DIR")
	require.Error(t, runExport(t.Context(), streams, path, exportOptions{to: "knossos", key: "none"}))
}
