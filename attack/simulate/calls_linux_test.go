//go:build amd64 || arm64

package simulate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack"
)

type callCase struct {
	name, want string
	do         func(dir string) []any
}

// callTable has what programs do with sockets and files. Each function gets an empty
// directory, and its results must be the same on Linux and in the simulation.
var callTable = []callCase{
	{"dial a closed port", "connection refused", func(string) []any {
		// A connection keeps its own port from being used by another test.
		client, _ := connect()
		_, err := net.Dial("tcp4", client.LocalAddr().String())
		return []any{err}
	}},
	{"listen twice", "address already in use", func(string) []any {
		_, err := net.Listen("tcp4", must(net.Listen("tcp4", "127.0.0.1:0")).Addr().String())
		return []any{err}
	}},
	{"listen at a foreign address", "cannot assign requested address", func(string) []any {
		_, err := net.Listen("tcp4", "192.0.2.1:0")
		return []any{err}
	}},
	{"addresses of a connection", "true, true", func(string) []any {
		client, server := connect()
		return []any{client.LocalAddr().String() == server.RemoteAddr().String(), client.RemoteAddr().String() == server.LocalAddr().String()}
	}},
	{"read after close", "hello, ok, EOF", func(string) []any {
		client, server := connect()
		must(client.Write([]byte("hello")))
		check(client.Close())
		text, err := io.ReadAll(server)
		return []any{text, err, readError(server)}
	}},
	{"half close", "EOF, answer, broken pipe", func(string) []any {
		client, server := connect()
		check(client.CloseWrite())
		end := readError(server)
		must(server.Write([]byte("answer")))
		check(server.Close())
		_, err := client.Write([]byte("more"))
		return []any{end, must(io.ReadAll(client)), err}
	}},
	{"close with unread data", "connection reset by peer, EOF, broken pipe", func(string) []any {
		client, server := connect()
		must(client.Write([]byte("ab")))
		check(readError(server))
		check(server.Close())
		first, second := readError(client), readError(client)
		_, err := client.Write([]byte("c"))
		return []any{first, second, err}
	}},
	{"close without lingering", "connection reset by peer", func(string) []any {
		client, server := connect()
		check(errors.Join(server.SetLinger(0), server.Close()))
		return []any{readError(client)}
	}},
	{"write to a closed peer", "EOF, ok, broken pipe", func(string) []any {
		client, server := connect()
		check(server.Close())
		end := readError(client)
		_, first := client.Write([]byte("a"))
		var err error
		for ; err == nil; time.Sleep(time.Millisecond) {
			_, err = client.Write([]byte("b"))
		}
		return []any{end, first, err}
	}},
	{"close a listener with a backlog", "connection reset by peer", func(string) []any {
		listener := must(net.Listen("tcp4", "127.0.0.1:0"))
		client := must(net.Dial("tcp4", listener.Addr().String()))
		check(listener.Close())
		return []any{readError(client)}
	}},
	{"deadlines", "timeout, timeout, ok", func(string) []any {
		client, server := connect()
		check(client.SetReadDeadline(time.Now().Add(time.Millisecond)))
		expired := readError(client)
		must(server.Write([]byte("a")))
		despiteData := readError(client)
		check(client.SetReadDeadline(time.Time{}))
		return []any{expired, despiteData, readError(client)}
	}},
	{"close during a read", "closed", func(string) []any {
		client, _ := connect()
		time.AfterFunc(time.Millisecond, func() { check(client.Close()) })
		return []any{readError(client)}
	}},
	{"write to a peer that does not read", "timeout, true", func(string) []any {
		client, _ := connect()
		must(client.Write([]byte("a")))
		check(client.SetWriteDeadline(time.Now().Add(50 * time.Millisecond)))
		n, err := client.Write(make([]byte, 64<<20))
		return []any{err, n < 64<<20}
	}},
	{"more than a window, in vectors", "true", func(string) []any {
		client, server := connect()
		part := bytes.Repeat([]byte("0123456789"), 300_000)
		var writer sync.WaitGroup
		defer writer.Wait()
		writer.Go(func() {
			must((&net.Buffers{part, []byte("-"), part}).WriteTo(client))
			check(client.Close())
		})
		return []any{string(must(io.ReadAll(server))) == string(part)+"-"+string(part)}
	}},
	{"send a file", "contents", func(dir string) []any {
		client, server := connect()
		must(io.Copy(client, must(os.Open(write(dir, "a", "contents")))))
		check(client.Close())
		return []any{must(io.ReadAll(server))}
	}},
	{"datagrams", "abc, true, true", func(string) []any {
		receiver := must(net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}))
		sender := must(net.Dial("udp4", receiver.LocalAddr().String()))
		must(sender.Write([]byte("abcdef")))
		short := make([]byte, 3)
		n, _, flags, from, err := receiver.ReadMsgUDP(short, nil)
		check(err)
		return []any{short[:n], flags&unix.MSG_TRUNC != 0, from.String() == sender.LocalAddr().String()}
	}},
	{"a datagram that nobody wants", "connection refused, message too long", func(string) []any {
		// This socket only takes datagrams from its own peer.
		other := must(net.Dial("udp4", must(net.ListenPacket("udp4", "127.0.0.1:0")).LocalAddr().String()))
		sender := must(net.Dial("udp4", other.LocalAddr().String()))
		must(sender.Write([]byte("a")))
		refused := readError(sender)
		_, err := sender.Write(make([]byte, 70_000))
		return []any{refused, err}
	}},
	{"resolve localhost", "[127.0.0.1]", func(string) []any {
		return []any{must(net.DefaultResolver.LookupIP(context.Background(), "ip4", "localhost"))[:1]}
	}},

	{"create, append and truncate", "file exists, abcd, ab, 2", func(dir string) []any {
		name := write(dir, "a", "ab")
		_, exists := os.OpenFile(name, os.O_CREATE|os.O_EXCL, 0o644)
		file := must(os.OpenFile(name, os.O_WRONLY|os.O_APPEND|os.O_SYNC, 0))
		must(unix.Writev(int(file.Fd()), [][]byte{[]byte("c"), []byte("d")}))
		appended := must(os.ReadFile(name))
		check(os.Truncate(name, 2))
		return []any{exists, appended, must(os.ReadFile(name)), must(file.Stat()).Size()}
	}},
	{"names", "no such file or directory, directory not empty, [b d], ok", func(dir string) []any {
		check(os.Rename(write(dir, "a", ""), filepath.Join(dir, "b")))
		_, missing := os.Stat(filepath.Join(dir, "a"))
		check(os.MkdirAll(filepath.Join(dir, "d", "e"), 0o755))
		notEmpty := unix.Rmdir(filepath.Join(dir, "d"))
		var names []string
		for _, entry := range must(os.ReadDir(dir)) {
			names = append(names, entry.Name())
		}
		return []any{missing, notEmpty, names, os.RemoveAll(filepath.Join(dir, "d"))}
	}},
	{"links", "text, text, a", func(dir string) []any {
		name := write(dir, "a", "text")
		check(errors.Join(os.Link(name, name+"-hard"), os.Symlink(name, name+"-soft")))
		return []any{must(os.ReadFile(name + "-hard")), must(os.ReadFile(name + "-soft")), filepath.Base(must(os.Readlink(name + "-soft")))}
	}},
	{"paths that lead upwards", "text, text, text", func(dir string) []any {
		write(dir, "a", "text")
		check(os.Mkdir(filepath.Join(dir, "d"), 0o755))
		inner := int(must(os.Open(filepath.Join(dir, "d"))).Fd())
		check(os.Symlink("../a", filepath.Join(dir, "d", "by-path")))
		check(unix.Symlinkat("../a", inner, "by-descriptor"))
		check(unix.Linkat(inner, "../a", inner, "../b", 0))
		read := func(name string) []byte { return must(os.ReadFile(filepath.Join(dir, name))) }
		return []any{read("d/by-path"), read("d/by-descriptor"), read("b")}
	}},
	{"allocate and map", "8192, mapped", func(dir string) []any {
		file := must(os.Create(filepath.Join(dir, "a")))
		check(unix.Fallocate(int(file.Fd()), 0, 0, 8192))
		memory := must(unix.Mmap(int(file.Fd()), 0, 8192, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
		copy(memory, "mapped")
		check(errors.Join(unix.Msync(memory, unix.MS_SYNC), unix.Munmap(memory)))
		return []any{must(file.Stat()).Size(), must(os.ReadFile(file.Name()))[:6]}
	}},
	{"grow a mapping", "true, grown", func(dir string) []any {
		file := must(os.Create(filepath.Join(dir, "a")))
		check(file.Truncate(8192))
		memory := must(unix.Mmap(int(file.Fd()), 0, 4096, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
		// The second result is whichever size is still in its register.
		_, size, _ := unix.Syscall6(unix.SYS_MREMAP, uintptr(unsafe.Pointer(&memory[0])), 4096, 4096, 0, 0, 0)
		memory = must(unix.Mremap(memory, 8192, unix.MREMAP_MAYMOVE))
		copy(memory[4096:], "grown")
		check(unix.Munmap(memory))
		return []any{size == 4096, must(os.ReadFile(file.Name()))[4096:4101]}
	}},
	{"identify the process", "true, true", func(string) []any {
		pid, _, _ := unix.Syscall(unix.SYS_GETPID, 0, 0, 0)
		user, _, _ := unix.Syscall(unix.SYS_GETEUID, 0, 0, 0)
		return []any{int(pid) == os.Getpid(), int(user) == os.Geteuid()}
	}},
	{"lock a file twice", "resource temporarily unavailable, ok", func(dir string) []any {
		name := write(dir, "a", "")
		first, second := must(os.Open(name)), must(os.Open(name))
		check(unix.Flock(int(first.Fd()), unix.LOCK_EX))
		busy := unix.Flock(int(second.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		time.AfterFunc(time.Millisecond, func() { check(first.Close()) })
		return []any{busy, unix.Flock(int(second.Fd()), unix.LOCK_EX)}
	}},
	{"devices", "0, 16, 4", func(string) []any {
		null := must(os.OpenFile(os.DevNull, os.O_RDWR, 0))
		return []any{len(must(io.ReadAll(null))), must(must(os.Open("/dev/urandom")).Read(make([]byte, 16))), must(null.WriteString("gone"))}
	}},
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// kept keeps finalizers from closing what a case no longer refers to.
var kept sync.Map

func must[T any](value T, err error) T {
	check(err)
	kept.Store(&value, nil)
	return value
}

func connect() (client, server *net.TCPConn) {
	listener := must(net.Listen("tcp4", "127.0.0.1:0"))
	defer listener.Close()
	return must(net.Dial("tcp4", listener.Addr().String())).(*net.TCPConn), must(listener.Accept()).(*net.TCPConn)
}

func readError(conn net.Conn) error {
	_, err := conn.Read(make([]byte, 1))
	return err
}

func write(dir, name, text string) string {
	check(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	return filepath.Join(dir, name)
}

// describeResults leaves out the addresses and paths of errors.
func describeResults(results []any) string {
	var text []byte
	for i, result := range results {
		if i > 0 {
			text = append(text, ", "...)
		}
		err, _ := result.(error)
		errno, isErrno := errors.AsType[syscall.Errno](err)
		switch data, isData := result.([]byte); {
		case result == nil:
			result = "ok"
		case isData:
			result = string(data)
		case isErrno:
			result = errno
		case errors.Is(err, os.ErrDeadlineExceeded):
			result = "timeout"
		case errors.Is(err, net.ErrClosed):
			result = "closed"
		}
		text = fmt.Append(text, result)
	}
	return string(text)
}

// wrongCalls executes the table below a directory, and returns the results that differ.
func wrongCalls(parent string) (wrong []string) {
	for _, c := range callTable {
		if got := describeResults(c.do(must(os.MkdirTemp(parent, "")))); got != c.want {
			wrong = append(wrong, fmt.Sprintf("%s: got %q, want %q", c.name, got, c.want))
		}
	}
	return wrong
}

func TestTheCallsOnLinux(t *testing.T) {
	require.Empty(t, wrongCalls(t.TempDir()))
}

func TestTheCallsInTheSimulation(t *testing.T) {
	requireSimulations(t)
	test := toyTest(t, 1, attack.Fault{Kind: "kill"})
	quickly(t, "1", test, toy{starting: func(n Node) {
		if !n.First {
			return
		}
		if wrong := append(wrongCalls(n.Dir), wrongCalls(os.TempDir())...); wrong != nil {
			log.Fatal(wrong)
		}
	}}.server()).passes()
}
