package tour

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testcache"
	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/spec/solver"
)

const (
	startDev   = "go run ./cmd/holdfast dev"
	prover     = "go run ./spec/prove "
	scratchDir = "/tmp/tour"
	devNodes   = 3
)

// Goal: each command of the pages prints what the page shows. Method: run them in order, as a
// reader does.
func TestCommandsPrintWhatThePagesShow(t *testing.T) {
	testos.RequireServers(t)
	testsize.Require(t, testsize.Full)
	require.NoError(t, testcache.DependOn(t.Context(), "github.com/holdfastdb/holdfast/..."))
	eachPage(t, func(t *testing.T, p page) {
		commands := p.commands(t)
		require.NotEmpty(t, commands, "each page has something to run")
		r := newReader(t)
		for _, c := range commands {
			output := r.run(c)
			if !c.shows(output) {
				t.Errorf("%s shows:\n\n%s%s\n%s\nIf the new output is right, paste it into the page. Replace what you omit by %q, "+
					"and check the text around the block:\n\n%[2]s%[3]s\n%[6]s", p.path, c.prompt, c.line, c.shown, omission, output)
			}
		}
	})
}

// reader executes the commands of one page.
type reader struct {
	t       *testing.T
	dir     string
	environ []string
	// asOnPage has pairs of a path or address of this test, and the one that the page shows for it.
	asOnPage []string
	// The shell of the dev cluster, once the page has started one.
	devIn  io.Writer
	devOut *bufio.Reader
}

func newReader(t *testing.T) *reader {
	r := &reader{t: t, dir: t.TempDir()}
	r.asOnPage = []string{r.dir, scratchDir}
	// Neither the size of the tests nor the settings of the contributor's own cluster apply. The
	// time limits of requests and of shrinking are raised for a busy machine.
	r.environ = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "HOLDFAST_") })
	r.environ = append(r.environ, "HOLDFAST_TIMEOUT=10m", "HOLDFAST_TIME=10m")
	return r
}

// run returns the output of a command, with the paths and addresses that the page uses.
func (r *reader) run(c command) string {
	var output string
	switch {
	case c.prompt == devPrompt:
		output = r.ask(c.line)
	case c.line == startDev:
		output = r.startDev()
	default:
		output = r.runProgram(c)
	}
	return strings.NewReplacer(r.asOnPage...).Replace(output)
}

func (r *reader) sh(line string) *exec.Cmd {
	cmd := exec.Command("sh", "-c", strings.ReplaceAll(line, scratchDir, r.dir))
	cmd.Dir = root
	cmd.Env = r.environ
	return cmd
}

func (r *reader) runProgram(c command) string {
	if strings.HasPrefix(c.line, prover) {
		if err := solver.Z3(0).Installed(); err != nil {
			r.t.Skip(err)
		}
	}
	output, err := r.sh(c.line).CombinedOutput()
	if !strings.Contains(c.shown, "exit status") {
		require.NoError(r.t, err, "%s\n%s", c.line, output)
	}
	return string(output)
}

// startDev starts a dev cluster on free ports, and returns its greeting.
func (r *reader) startDev() string {
	port := consecutivePorts(r.t, devNodes)
	var endpoints []string
	for i := range devNodes {
		endpoints = append(endpoints, loopback(port+i))
		r.asOnPage = append(r.asOnPage, loopback(port+i), loopback(7001+i))
	}
	console := testport.Address(r.t)
	data := r.t.TempDir()
	r.asOnPage = append(r.asOnPage, console, loopback(7080), data, "holdfast-data")
	r.environ = append(r.environ, "HOLDFAST_ENDPOINTS="+strings.Join(endpoints, ","))

	cmd := r.sh(fmt.Sprintf("%s --port %d --data '%s' --console-listen %s --redis-listen= --etcd-listen= 2>&1", startDev, port, data, console))
	in, err := cmd.StdinPipe()
	require.NoError(r.t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(r.t, err)
	require.NoError(r.t, cmd.Start())
	r.t.Cleanup(func() {
		_ = in.Close() // The cluster stops at the end of its input.
		rest, _ := io.ReadAll(out)
		require.NoError(r.t, cmd.Wait(), "%s", rest)
	})
	r.devIn = in
	r.devOut = bufio.NewReader(out)
	return r.ask("")
}

// ask returns the output of a command of the dev shell. Without a terminal the shell has no prompt,
// so the help for EXIT marks the end of the output.
func (r *reader) ask(line string) string {
	require.NotNil(r.t, r.devIn, "the page must first run %q", startDev)
	_, _ = fmt.Fprintf(r.devIn, "%s\nHELP EXIT\n", line) // If the shell has ended, its output says why.
	var output strings.Builder
	for {
		next, err := r.devOut.ReadString('\n')
		require.NoError(r.t, err, "the dev cluster has ended:\n%s%s", &output, next)
		switch {
		case strings.HasPrefix(next, "EXIT"):
			return output.String()
		case strings.HasPrefix(next, "warning: some partitions have no leader after"):
			// The machine is busy. The commands wait for the leaders.
		default:
			output.WriteString(next)
		}
	}
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// consecutivePorts returns the first of n free ports, which testport cannot provide. They are below
// those that systems give to outgoing connections, and below those of the tests of dev. The process
// ID keeps simultaneous runs of this test apart.
func consecutivePorts(t *testing.T, n int) int {
	const lowest, blocks = 12_000, 2_000
	var err error
	for attempt := range blocks {
		first := lowest + (os.Getpid()+attempt)%blocks*n
		err = nil
		for port := first; port < first+n; port++ {
			err = errors.Join(err, tryPort(port))
		}
		if err == nil {
			return first
		}
	}
	require.FailNow(t, "no free ports", "%v", err)
	return 0
}

func tryPort(port int) error {
	l, err := net.Listen("tcp", loopback(port))
	if err != nil {
		return err
	}
	return l.Close()
}
