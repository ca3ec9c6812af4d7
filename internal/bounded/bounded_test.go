package bounded

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// BOUND-1.
func TestInputIsReadUpToTheLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	_, err := ReadFile(path, 4)
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.NoError(t, os.WriteFile(path, []byte("four"), 0o600))
	data, err := ReadFile(path, 4)
	require.NoError(t, err)
	require.Equal(t, "four", string(data))
	_, err = ReadFile(path, 3)
	require.ErrorIs(t, err, ErrTooLarge)
	require.ErrorContains(t, err, path)

	in := strings.NewReader("0123456789")
	_, err = ReadAll(in, 3)
	require.ErrorIs(t, err, ErrTooLarge)
	require.Equal(t, 6, in.Len())
}

// BOUND-2: only the elements of arrays count, not fields or commas in strings.
func TestElementsOfJSONAreCounted(t *testing.T) {
	array := func(n int) []byte {
		return []byte(`{"a":[` + strings.Repeat(`{"b":"\",[","c":0},`, n-1) + `0]}`)
	}
	require.NoError(t, CheckJSON(array(5), 5))
	require.ErrorIs(t, CheckJSON(array(6), 5), ErrTooLarge)
	require.ErrorIs(t, CheckJSON([]byte(strings.Repeat(`{"a":`, 6)), 5), ErrTooLarge)
}

func TestListKeepsItsOrderAcrossChunks(t *testing.T) {
	var l List[int]
	require.Nil(t, l.Slice())
	var want []int
	for i := range 2*chunkLen + 1 {
		l.Add(i)
		want = append(want, i)
	}
	require.Equal(t, want, l.Slice())
}
