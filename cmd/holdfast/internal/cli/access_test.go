package cli_test

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cli"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/resp"
)

// newApp returns the program with the given streams and environment.
func newApp(input string, out, talk io.Writer, env map[string]string) *cli.App {
	return &cli.App{Streams: &style.Streams{
		In: strings.NewReader(input), Out: out, Err: talk, LookupEnv: func(name string) (string, bool) { v, ok := env[name]; return v, ok },
	}}
}

// startDev runs `holdfast dev` with one node until the test ends, and returns what it said.
func startDev(t *testing.T, flags ...string) (dir, endpoint, welcome string) {
	testos.RequireServers(t)
	dir, endpoint = t.TempDir(), testport.Address(t)
	_, port, _ := net.SplitHostPort(endpoint)
	args := append([]string{"dev", "--no-shell", "--nodes=1", "--partitions=2", "--data", dir, "--port", port}, flags...)
	talk := &output.Buffer{}
	running, ended := context.WithCancel(context.Background())
	go func() {
		defer ended()
		newApp("", io.Discard, talk, nil).Run(t.Context(), args)
	}()
	t.Cleanup(func() { <-running.Done() })
	for !strings.Contains(talk.String(), "Ctrl-C stops") {
		require.NoError(t, running.Err(), "dev does not start: %s", talk)
		time.Sleep(10 * time.Millisecond)
	}
	return dir, endpoint, talk.String()
}

// startSecure starts a secure cluster, and returns a program with an operator's certificate.
func startSecure(t *testing.T) *program {
	dir, endpoint, _ := startDev(t, "--secure")
	return &program{t: t, env: map[string]string{
		"HOLDFAST_ENDPOINTS": endpoint, "HOLDFAST_TLS_DIR": filepath.Join(dir, "certs", "operator"), "HOLDFAST_TIMEOUT": "5m", "HOLDFAST_WAIT": "5m",
	}}
}

// The first screen of the README: `dev` serves etcd's clients by itself.
func TestDevServesEtcdClients(t *testing.T) {
	_, _, welcome := startDev(t)
	address := cmp.Or(regexp.MustCompile(`etcdctl(?: --endpoints (\S+))? put`).FindStringSubmatch(welcome)[1], "127.0.0.1:2379")
	c, err := etcdtest.Dial(address, dial.TCP)
	require.NoError(t, err)
	defer c.Close()
	resp := &etcdpb.PutResponse{}
	for resp.Header == nil {
		if err := c.Call(t.Context(), etcdtest.Put, &etcdpb.PutRequest{Key: []byte("a")}, resp); err != nil {
			require.ErrorContains(t, err, "Unavailable desc = etcdserver") // on a busy machine it takes too long
		}
	}
	require.Greater(t, resp.Header.Revision, int64(1))
}

// The first screen of the README: `dev` serves Redis clients and the console by itself.
func TestDevServesRedisClientsAndTheConsole(t *testing.T) {
	_, _, welcome := startDev(t)
	conn, err := net.Dial("tcp", "127.0.0.1:"+regexp.MustCompile(`redis-cli .* -p (\d+)`).FindStringSubmatch(welcome)[1])
	require.NoError(t, err)
	defer conn.Close()
	in := bufio.NewReader(conn)
	for reply := ""; reply != "+OK\r\n"; {
		fmt.Fprint(conn, "*3\r\n$3\r\nSET\r\n$5\r\nuser1\r\n$4\r\njohn\r\n")
		reply, err = in.ReadString('\n')
		require.NoError(t, err)
		require.Regexp(t, `^(\+OK|-UNAVAILABLE|-UNKNOWN)`, reply) // on a busy machine it takes too long
	}
	for info := ""; !strings.Contains(info, "db0:keys=1,"); time.Sleep(10 * time.Millisecond) { // the count may lag
		fmt.Fprint(conn, "*2\r\n$4\r\nINFO\r\n$8\r\nkeyspace\r\n")
		reply, err := resp.ReadReply(in)
		require.NoError(t, err)
		info = fmt.Sprintf("%s", reply)
		require.NotContains(t, info, "does not count keys")
	}
	browser := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	page, err := browser.Get(regexp.MustCompile(`http://\S+`).FindString(welcome))
	require.NoError(t, err)
	defer page.Body.Close()
	require.Equal(t, http.StatusOK, page.StatusCode)
}

// The commands of docs/operate/users.md, on a real cluster.
func TestOperatorsGrantAndRevokePermissions(t *testing.T) {
	p, token := startSecure(t), filepath.Join(t.TempDir(), "token")
	p.input = "sesame\n"
	run := func(line string, code int, says string) string {
		t.Helper()
		args := strings.Fields(line)
		if strings.HasSuffix(line, "--token-file") {
			args = append(args, token)
		}
		got, out, talk := p.run(args...)
		require.Equal(t, code, got, "%s: %s", line, talk)
		require.Contains(t, out+talk, says, line)
		return out
	}
	run("access list", exit.OK, "no grant yet")
	run("access user app1 --read", exit.Usage, "needs --prefix")
	run("access user app1 --read --prefix=", exit.Usage, "use --all-keys")
	run("access token app1", exit.Denied, `there is no user "app1"`)
	run("access user app1 --prefix orders/ --read --write", exit.OK, "the first grant")
	require.NoError(t, os.WriteFile(token, []byte(run("access token app1", exit.OK, "holdfast_")), 0o600))
	run("access password app1 --file -", exit.OK, "is set")
	run("access list", exit.OK, `app1  user  1       yes       read and write "orders/"`)
	run("access list -o json", exit.OK, `"prefix": "orders/"`)
	run("put orders/1 v --token-file", exit.OK, "")
	run("put users/1 v --token-file", exit.Denied, `user app1 may not write "users/1"`)
	run("access revoke app1 --prefix orders", exit.OK, `no grant for exactly "orders"`)
	run("access revoke app1", exit.OK, "Revoked")
	run("get orders/1 --token-file", exit.Denied, "replaced or revoked")
	run("access revoke operator --role operator", exit.Denied, "cannot revoke itself")
	require.NoError(t, os.WriteFile(token, []byte("no token"), 0o600))
	run("get orders/1 --token-file", exit.Usage, "has no token")
}
