package keys

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

// CLI-4: if some of several keys fail, the others are shown and each failure is named. No key is
// claimed to be unchanged unless it is.
func TestSomeOfManyKeysFail(t *testing.T) {
	var out strings.Builder
	format := style.Text
	s, conn := &commands{streams: &style.Streams{Out: &out}, format: &format}, &connect.Options{}
	failed := &client.Error{Outcome: client.Failed, Cause: errors.New("no leader")}
	unknown := &client.Error{Outcome: client.Unknown, Cause: errors.New("lost")}

	keys := [][]byte{[]byte("k1"), []byte("k2"), []byte("none")}
	err := s.printGets(conn, keys, []client.ItemResult{{Found: true, Value: []byte("a")}, {Err: failed}, {}}, failed)
	require.Equal(t, exit.NotApplied, exit.Code(err))
	require.Equal(t, "k1\ta\n", out.String())
	require.Contains(t, exit.Text(err), "cannot get k2: no leader")

	out.Reset()
	puts := []client.Item{{Key: keys[0]}, {Key: keys[1]}}
	err = s.printPuts(conn, puts, []client.ItemResult{{Version: 6}, {Err: failed}}, unknown)
	require.Equal(t, exit.Unknown, exit.Code(err))
	require.Equal(t, "OK k1 (version 6)\n", out.String())
	require.Contains(t, exit.Text(err), "only 1 of 2 values were stored:\n  k2: no leader (not applied)\nnext: ")

	out.Reset()
	format = style.JSON
	err = s.printPuts(conn, puts, []client.ItemResult{{Version: 7}, {Err: unknown}}, unknown)
	require.JSONEq(t, `[{"key":"k1","version":7}]`, out.String())
	require.Contains(t, exit.Text(err), "k2: lost (outcome unknown)")
}
