package attack_test

import (
	"bufio"
	"context"
	"encoding/json"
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
		log.Fatal(serve(os.Args[2], os.Args[3]))
	}
	if len(os.Args) == 3 && os.Args[1] == "client" {
		if err := runClient(os.Args[2]); err != nil {
			log.Fatal(err)
		}
		return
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

// runClient is a program for the driver exec. It fails at once if it cannot reach the server.
func runClient(address string) error {
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	client, _ := open(context.Background(), driver.Env{Dial: dial})
	_, err := client.Do(context.Background(), driver.Op{Key: "probe"})
	for in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); err == nil && in.More(); {
		var request struct {
			Body struct {
				Type, Key string
				Element   json.Number
			}
		}
		var result driver.Result
		if err = in.Decode(&request); err == nil && request.Body.Type != "init" {
			result, err = client.Do(context.Background(), driver.Op{Key: request.Body.Key, Value: request.Body.Element.String()})
		}
		if err == nil {
			err = out.Encode(map[string]any{"type": request.Body.Type + "_ok", "value": result.Values})
		}
	}
	return err
}

func setServer(t *testing.T, bug string) attack.Test {
	self, err := os.Executable()
	require.NoError(t, err)
	return attack.Test{
		Start:  []string{template.Quote(self) + " serve {client} " + bug},
		Client: driver.Func(open), Workload: workload.Options{Name: "set"}, Rate: 100, Clients: 2,
		Faults: []attack.Fault{{Kind: "power-loss", For: 200 * time.Millisecond}}, For: 3 * time.Second,
		Timeout: 20 * time.Second, Ready: 5 * time.Minute,
		Dir: filepath.Join(t.TempDir(), "it's a $dir"),
	}
}

// conclusive repeats a test for longer if a busy machine has let its faults go by without effect.
// It ends when a run has the wanted outcome and its details say so, and at once at any outcome that
// a missed fault cannot explain.
func conclusive(t *testing.T, test attack.Test, want verdict.Outcome, says string) *attack.Result {
	for attempt := 1; ; attempt++ {
		res, err := attack.Execute(t.Context(), test)
		if errors.Is(err, attack.ErrUnavailable) {
			t.Skip(err)
		}
		require.NoError(t, err)
		got, details := res.Verdict.Outcome, strings.Join(res.Details(), "\n")
		if got == want && strings.Contains(details, says) {
			return res
		}
		require.Contains(t, []verdict.Outcome{want, verdict.Pass, verdict.Vacuous}, got, "%s: %s", res.Headline(), details)
		require.Less(t, attempt, 6, "no run was %v with %q; the last: %s: %s", want, says, res.Headline(), details)
		test.For *= 2
	}
}

func TestAMissingSyncIsFoundAndACorrectServerPasses(t *testing.T) {
	t.Parallel()
	for _, network := range []cluster.Network{cluster.Namespaces, cluster.Proxy} {
		for mode, want := range map[string]verdict.Outcome{"none": verdict.Pass, "never-syncs": verdict.Violated} {
			t.Run(fmt.Sprint(network, "/", mode), func(t *testing.T) {
				t.Parallel()
				test := setServer(t, mode)
				test.Network = network
				res := conclusive(t, test, want, "")
				require.FileExists(t, filepath.Join(res.Dir, "report.html"))
				require.FileExists(t, filepath.Join(res.Dir, "nodes", "node1.log"))
				if data := filepath.Join(res.Dir, "nodes", "node1"); want == verdict.Pass {
					left, err := filepath.Glob(filepath.Join(res.Dir, "nodes", "*"))
					require.NoError(t, err)
					require.Equal(t, []string{data + ".log"}, left)
				} else {
					require.DirExists(t, data)
					require.Contains(t, strings.Join(res.Details(), "\n"), "power-loss")
					require.Regexp(t, `lost power \(filesystem: ext4\).* is in .*node1.crashes/\d+.\n +- .*sets`, res.Details()[0])
					require.DirExists(t, filepath.Join(data+".crashes", "1"))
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
	test := setServer(t, "none")
	test.Faults, test.Start = nil, []string{"./myserver{id} {client}"}
	recorder := &recordingT{T: t}
	require.Nil(t, attack.Run(recorder, test))
	require.Contains(t, recorder.failure, "node 1 exited before it served (exit status 127)")
	require.Contains(t, recorder.failure, "./myserver1: ")
	require.Contains(t, recorder.failure, "{here}/PROGRAM")
}

func TestInitFilesAndSetupRunInOrder(t *testing.T) {
	t.Parallel()
	test := setServer(t, "none")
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
	test := setServer(t, "none")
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
