package cli_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/kv/client"
)

// startWithPrefixUser starts a secure cluster with a user who has the given permissions for "job/".
// It returns a program with an operator's certificate, and the file with the user's token.
func startWithPrefixUser(t *testing.T, permissions string) (p *program, token string) {
	p = startSecure(t)
	p.output("access user app --prefix job/ " + permissions)
	return p, testnode.File(t, "token", p.output("access token app"))
}

// dial returns a client of the program's secure cluster. Without a token it is an operator.
func (p *program) dial(tokenFile string) *client.Client {
	c, err := client.Dial(p.t.Context(), client.Config{
		Endpoints: []string{p.env["HOLDFAST_ENDPOINTS"]}, TLSDir: p.env["HOLDFAST_TLS_DIR"], TokenFile: tokenFile, RequestTimeout: 5 * time.Minute,
	})
	require.NoError(p.t, err)
	p.t.Cleanup(func() { _ = c.Close() })
	return c
}

// Commands that stay within a prefix need no permission for other keys.
func TestUserWithAPrefixSortsAndMeasures(t *testing.T) {
	p, token := startWithPrefixUser(t, "--read --write")
	p.env["HOLDFAST_TOKEN_FILE"] = token
	p.output("put job/3 c job/1 a job/4 d job/2 b")
	require.Equal(t, "job/1\ta\njob/2\tb\njob/3\tc\njob/4\td\n", p.output("scan --prefix job/ --sorted"))
	require.Equal(t, "job/4\td\njob/3\tc\n", p.output("scan --prefix job/ --reverse --limit 2"))
	for _, line := range []string{"scan --sorted", "scan --from job/1 --to job1", "delete --prefix job"} {
		out, _ := p.fail(t, exit.Denied, "", strings.Fields(line)...)
		require.Empty(t, out, line)
	}
	require.Equal(t, "3\n", p.output("scan --from job/2 --to job0 --count"))
	require.Equal(t, "Deleted 4 keys\n", p.output("delete --prefix job/"))
	p.output("bench --prefix job/ --ops get --keys 1 --clients 1 --duration 10ms")
	require.Contains(t, p.output("scan --prefix job/k"), "job/k0")
}

// A user who may not see the status of nodes learns from the routing table where a key is.
func TestUserWithAPrefixLocatesKeys(t *testing.T) {
	p, token := startWithPrefixUser(t, "--read --write")
	p.output("put job/1 a")
	layout, err := p.dial("").Layout(t.Context())
	require.NoError(t, err)
	want := fmt.Sprintf(`^hash       [0-9a-f]{16}\npartition  %d of 2\nnodes      1\nleader     `, layout.PartitionOf([]byte("job/1")))
	require.Regexp(t, want+`node 1\n$`, p.output("locate job/1"))
	p.env["HOLDFAST_TOKEN_FILE"] = token
	require.Regexp(t, want+`(node 1 \(last known\)|none at the moment)\n$`, p.output("locate job/1"))
}
