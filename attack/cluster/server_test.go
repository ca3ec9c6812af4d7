//go:build unix

package cluster

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/attack/course"
)

func TestMain(m *testing.M) {
	switch {
	case len(os.Args) == 3 && os.Args[1] == "server":
		serve(os.Args[2])
	case len(os.Args) == 4 && os.Args[1] == "caller":
		runUntilKilled(os.Args[2], Network(os.Args[3]))
	case len(os.Args) == 4 && os.Args[1] == "do":
		fmt.Print(answer(os.Args[2], os.Args[3]))
		return
	}
	goleak.VerifyTestMain(m)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// serve is the server of the tests. It answers one line on each connection.
func serve(address string) {
	l := listen(address)
	fmt.Println("listening")
	accept(l)
}

// listen opens a TCP port, and answers the datagrams to the UDP port with the same number.
func listen(address string) net.Listener {
	datagrams := must(net.ListenPacket("udp", address))
	go func() {
		buffer := make([]byte, 1<<16)
		for {
			n, from, err := datagrams.ReadFrom(buffer)
			must(0, err)
			heard.Add(1)
			_, _ = datagrams.WriteTo(buffer[:n], from)
		}
	}()
	return must(net.Listen("tcp", address))
}

var (
	// heard counts the datagrams and the bytes of streams that the server has received.
	heard atomic.Int64
	// stream is the connection that the verb open has made.
	stream net.Conn
)

func accept(l net.Listener) {
	for {
		conn := must(l.Accept())
		go func() {
			defer conn.Close()
			in := bufio.NewReader(conn)
			line, err := in.ReadString('\n')
			if err != nil {
				return
			}
			switch verb, arg, _ := strings.Cut(strings.TrimSpace(line), " "); verb {
			case "stream":
				fmt.Fprint(conn, "!")
				for _, err := in.ReadByte(); err == nil; _, err = in.ReadByte() {
					heard.Add(1)
				}
			case "source":
				fmt.Fprint(conn, conn.RemoteAddr().(*net.TCPAddr).IP)
			default:
				fmt.Fprint(conn, answer(verb, arg))
			}
		}()
	}
}

func answer(verb, arg string) any {
	switch verb {
	case "call":
		reply, err := ask(net.Dial("tcp", arg))("ping")
		if err != nil {
			return "failed"
		}
		return reply
	case "whoami":
		return must(ask(net.Dial("tcp", arg))("source"))
	case "listen":
		go accept(listen(arg))
	case "echo":
		conn := must(net.Dial("udp", arg))
		defer conn.Close()
		large := make([]byte, 20_000)
		must(conn.Write(large))
		return must(conn.Read(large))
	case "datagram":
		conn := must(net.Dial("udp", arg))
		defer conn.Close()
		must(conn.Write([]byte("hello")))
	case "open":
		stream = must(net.Dial("tcp", arg))
		must(fmt.Fprintln(stream, "stream"))
		must(stream.Read(make([]byte, 1)))
	case "send":
		must(stream.Write(make([]byte, must(strconv.Atoi(arg)))))
	case "read":
		_, err := stream.Read(make([]byte, 1))
		return err
	case "heard":
		return heard.Load()
	case "write", "sync":
		f := must(os.OpenFile("data", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600))
		defer f.Close()
		must(f.WriteString(arg))
		if verb == "sync" {
			must(0, f.Sync())
		}
	case "daemon":
		// The daemon loses its parent, and on Linux also leaves the session.
		cmd := exec.Command("sh", "-c", "while echo >> ticks; do sleep 0.01; done &")
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: Check(Namespaces, 1) == nil}
		must(0, cmd.Run())
	case "sh":
		out, _ := exec.Command("sh", "-c", arg).CombinedOutput()
		return strings.TrimSpace(string(out))
	case "pid":
		return os.Getpid()
	case "exit":
		fmt.Println("giving up")
		syscall.Exit(3)
	}
	return "ok"
}

// ask returns a function that sends a request on a new connection, and returns the answer.
func ask(conn net.Conn, err error) func(string) (string, error) {
	return func(request string) (string, error) {
		if err != nil {
			return "", err
		}
		defer conn.Close()
		// A reset is reported only once. If the write gets it, the read sees a regular end.
		if _, err := fmt.Fprintln(conn, request); err != nil {
			return "", err
		}
		reply, err := io.ReadAll(conn)
		return string(reply), err
	}
}

// config describes a cluster of test servers. Each is a grandchild of its node's shell.
func config(dir string, network Network, nodes int) Config {
	return Config{
		Dir: dir, WorkDir: dir, Nodes: nodes, Ports: []string{"main"}, Network: network, Course: course.New(),
		Program: func(id uint64, all []Layout) (Program, error) {
			return Program{
				Init:  []string{"echo initial > born"},
				Files: map[string]string{"conf/server.conf": "given"},
				Start: []string{fmt.Sprintf("('%s' server %s; exit $?); exit $?", must(os.Executable()), all[id-1].Ports["main"].Listen)},
			}, nil
		},
	}
}

// runUntilKilled runs a cluster, and prints its address and the IDs of its processes.
func runUntilKilled(dir string, network Network) {
	ctx := context.Background()
	c := must(New(config(dir, network, 1)))
	must(0, c.Init(ctx))
	must(0, c.Start(ctx, 1))
	address := c.Layout()[0].Ports["main"].Public
	for {
		if _, err := ask(c.Dial(ctx, address))("daemon"); err == nil {
			break
		}
		time.Sleep(time.Millisecond)
	}
	must(ask(c.Dial(ctx, address))("sh mkdir -p locked/inner && chmod 0 locked"))
	must(0, c.Pause(ctx, 1))
	fmt.Println(address, strings.Trim(fmt.Sprint(c.lifeOf(c.nodes[0]).group.PIDs()), "[]"))
	time.Sleep(time.Hour)
}

// rig is a cluster with conveniences for tests.
type rig struct {
	*Cluster
	t *testing.T
}

func skipWithout(t *testing.T, feature error) {
	t.Helper()
	if feature != nil {
		t.Skip(feature)
	}
}

func eachNetwork(t *testing.T, test func(*testing.T, Network)) {
	inNetworks(t, test, Hosts, Namespaces, Proxy)
}

func eachSwitchedNetwork(t *testing.T, test func(*testing.T, Network)) {
	inNetworks(t, test, Hosts, Namespaces)
}

func inNetworks(t *testing.T, test func(*testing.T, Network), networks ...Network) {
	for _, network := range networks {
		t.Run(string(network), func(t *testing.T) {
			skipWithout(t, Check(network, 2))
			test(t, network)
		})
	}
}

func create(t *testing.T, cfg Config) rig {
	t.Helper()
	skipWithout(t, Check(cfg.Network, cfg.Nodes))
	c, err := New(cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close(false)) })
	return rig{c, t}
}

// launch returns a cluster whose nodes all serve.
func launch(t *testing.T, cfg Config) rig {
	t.Helper()
	r := create(t, cfg)
	require.NoError(t, r.Init(t.Context()))
	for _, id := range r.Members() {
		r.start(id)
	}
	return r
}

func await(t *testing.T, condition func() bool) {
	t.Helper()
	require.Eventually(t, condition, 30*time.Second, 2*time.Millisecond)
}

func (r rig) address(id uint64) string { return r.Layout()[id-1].Ports["main"].Public }

func (r rig) try(id uint64, request string) (string, error) {
	return ask(r.Dial(r.t.Context(), r.address(id)))(request)
}

func (r rig) do(id uint64, request string) string {
	r.t.Helper()
	reply, err := r.try(id, request)
	require.NoError(r.t, err)
	return reply
}

func (r rig) start(id uint64) {
	r.t.Helper()
	require.NoError(r.t, r.Start(r.t.Context(), id))
	await(r.t, func() bool {
		reply, _ := r.try(id, "ping")
		return reply == "ok"
	})
}

// read returns the contents of a node's file, or "" if it does not exist.
func (r rig) read(id uint64, name string) string {
	data, _ := os.ReadFile(r.Layout()[id-1].Dir + "/" + name)
	return string(data)
}
