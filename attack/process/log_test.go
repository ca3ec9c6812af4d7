package process

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLogIsBounded(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	l, err := CreateLog(path)
	require.NoError(t, err)
	l.limit = 10
	for i := range 13 {
		fmt.Fprintln(l, i%10)
	}
	require.NoError(t, l.Close())
	for file, want := range map[string]string{path + ".1": "5\n6\n7\n8\n9\n", path: "0\n1\n2\n"} {
		got, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Equal(t, want, string(got))
	}
	require.Contains(t, l.Tail(), "9\n0\n1\n2")
}
