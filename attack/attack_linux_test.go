package attack_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/sandbox"
	"github.com/holdfastdb/holdfast/attack/template"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 4 && os.Args[1] == "serve" {
		log.Fatal(serve(os.Args[2], os.Args[3] == "sync"))
	}
	if len(os.Args) == 3 && os.Args[1] == "lose-power" {
		_, err := attack.Execute(context.Background(), attack.Test{
			Start: []string{"false {client}"}, Client: driver.Func(open), Workload: workload.Options{Name: "set"},
			Faults: []attack.Fault{{Kind: "power-loss"}}, Dir: os.Args[2],
		})
		log.Fatal(errors.Is(err, attack.ErrUnavailable), err)
	}
	os.Exit(m.Run())
}

// serve is a server for sets. A request is a line with a key and, to insert it, an element. The
// response is a line with the elements of a read.
func serve(address string, sync bool) error {
	file, err := os.OpenFile("sets", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	// A power loss may have torn the last line.
	data, err := os.ReadFile("sets")
	data, _, _ = bytes.Cut(data, []byte{0})
	if err := errors.Join(err, file.Truncate(int64(bytes.LastIndexByte(data, '\n')+1)), file.Sync()); err != nil {
		return err
	}
	l, err := net.Listen("tcp", address)
	for err == nil {
		var c net.Conn
		if c, err = l.Accept(); err != nil {
			break
		}
		request, _ := bufio.NewReader(c).ReadString('\n')
		switch words := strings.Fields(request); len(words) {
		case 1:
			data, _ := os.ReadFile("sets")
			for line := range strings.Lines(string(data)) {
				if element, ok := strings.CutPrefix(strings.TrimSpace(line), words[0]+" "); ok {
					fmt.Fprint(c, element, " ")
				}
			}
		case 2:
			_, err = file.WriteString(request)
			if sync {
				err = errors.Join(err, file.Sync())
			}
		}
		fmt.Fprintln(c)
		c.Close()
	}
	return err
}

func open(_ context.Context, env driver.Env) (driver.Client, error) {
	return driver.ClientFunc(func(ctx context.Context, op driver.Op) (driver.Result, error) {
		c, err := env.Dial(ctx, env.Node.Addresses["client"])
		if err != nil {
			return driver.Result{}, driver.Failed(err, driver.NotSent)
		}
		defer c.Close()
		defer context.AfterFunc(ctx, func() { c.Close() })()
		fmt.Fprintln(c, op.Key, op.Value)
		line, err := bufio.NewReader(c).ReadString('\n')
		return driver.Result{Values: strings.Fields(line)}, err
	}), nil
}

func setServer(t *testing.T, mode string) attack.Test {
	self, err := os.Executable()
	require.NoError(t, err)
	return attack.Test{
		Start:  []string{template.Quote(self) + " serve {client} " + mode},
		Client: driver.Func(open), Workload: workload.Options{Name: "set"}, Rate: 100, Clients: 2,
		Faults: []attack.Fault{{Kind: "power-loss", For: 200 * time.Millisecond}}, For: 3 * time.Second,
		Timeout: 20 * time.Second, Ready: 5 * time.Minute,
		Dir: filepath.Join(t.TempDir(), "it's a $dir"),
	}
}

// conclusive repeats a test for longer if a busy machine has let its faults go by without effect.
func conclusive(t *testing.T, test attack.Test, enough func(verdict.Outcome) bool) *attack.Result {
	for attempt := 1; ; attempt++ {
		res, err := attack.Execute(t.Context(), test)
		if errors.Is(err, attack.ErrUnavailable) {
			t.Skip(err)
		}
		require.NoError(t, err)
		if enough(res.Verdict.Outcome) || attempt == 5 {
			return res
		}
		test.For *= 2
	}
}

func TestAMissingSyncIsFoundAndACorrectServerPasses(t *testing.T) {
	t.Parallel()
	for _, network := range []cluster.Network{cluster.Namespaces, cluster.Proxy} {
		for mode, want := range map[string]verdict.Outcome{"sync": verdict.Pass, "careless": verdict.Violated} {
			t.Run(fmt.Sprint(network, "/", mode), func(t *testing.T) {
				t.Parallel()
				test := setServer(t, mode)
				test.Network = network
				res := conclusive(t, test, func(o verdict.Outcome) bool { return o == want || o == verdict.Violated })
				require.Equal(t, want, res.Verdict.Outcome, res.Details())
				require.FileExists(t, filepath.Join(res.Dir, "report.html"))
				require.FileExists(t, filepath.Join(res.Dir, "nodes", "node1.log"))
				if data := filepath.Join(res.Dir, "nodes", "node1"); want == verdict.Pass {
					require.NoDirExists(t, data)
				} else {
					require.DirExists(t, data)
					require.Contains(t, strings.Join(res.Details(), "\n"), "power-loss")
				}
			})
		}
	}
}

// recordingT records the failure of attack.Run.
type recordingT struct {
	*testing.T
	failure string
}

func (t *recordingT) Fatalf(format string, args ...any) { t.failure = fmt.Sprintf(format, args...) }

func TestAServerThatDoesNotStartShowsItsLastOutput(t *testing.T) {
	t.Parallel()
	test := setServer(t, "sync")
	test.Faults, test.Start = nil, []string{"./myserver{id} {client}"}
	recorder := &recordingT{T: t}
	require.Nil(t, attack.Run(recorder, test))
	require.Contains(t, recorder.failure, "node 1 exited before it served (exit status 127)")
	require.Contains(t, recorder.failure, "./myserver1: ")
	require.Contains(t, recorder.failure, "{here}/PROGRAM")
}

func TestInitFilesAndSetupRunInOrder(t *testing.T) {
	t.Parallel()
	test := setServer(t, "sync")
	test.Faults, test.For, test.Here = nil, time.Second, t.TempDir()
	test.Init = []string{`test -z "$(ls -A)" && echo init >{here}/order`}
	test.Files = map[string]string{"conf/name": "node {id}\n"}
	test.Start[0] = "cat conf/name >>{here}/order && " + test.Start[0]
	test.Setup = []string{"grep -q node order && echo setup >>order"}
	test.Log = func(string) {}
	_, err := attack.Execute(t.Context(), test)
	require.NoError(t, err)
	order, err := os.ReadFile(filepath.Join(test.Here, "order"))
	require.NoError(t, err)
	require.Equal(t, "init\nnode 1\nsetup\n", string(order))
}

// ATTACKFILE-2
func TestADriverCannotReachAServerThatTheRunDidNotStart(t *testing.T) {
	t.Parallel()
	other, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer other.Close()
	test := setServer(t, "sync")
	test.Faults = nil
	test.Client = driver.Func(func(ctx context.Context, env driver.Env) (driver.Client, error) {
		_, err := env.Dial(ctx, other.Addr().String())
		return nil, fmt.Errorf("dialing: %w", err)
	})
	_, err = attack.Execute(t.Context(), test)
	require.ErrorContains(t, err, "is not the public address of a node")
}

// ATTACKFILE-3: inside a sandbox, the kernel permits no second seccomp listener.
func TestAFaultThatTheMachineForbidsIsAnError(t *testing.T) {
	t.Parallel()
	if err := sandbox.Check(); err != nil {
		t.Skip(err)
	}
	self, err := os.Executable()
	require.NoError(t, err)
	dir := t.TempDir()
	var output strings.Builder
	p, err := sandbox.Start(sandbox.Config{Path: self, Args: []string{"lose-power", dir}, Stderr: &output})
	require.NoError(t, err)
	_, err = p.Wait()
	require.NoError(t, err)
	require.Contains(t, output.String(), "true this machine cannot run the test, because of its fault power-loss")
	runs, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, runs)
}
