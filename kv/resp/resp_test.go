package resp

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

var limits = Limits{Args: 8, Bytes: 1 << 10}

func command(args ...string) []byte {
	b := AppendArray(nil, len(args))
	for _, a := range args {
		b = AppendBulk(b, a)
	}
	return b
}

func texts(c Command) (all []string) {
	for _, a := range c.Args {
		all = append(all, string(a))
	}
	return all
}

// RESP-4: commands are the same, however their bytes arrive, and keep their arguments.
func TestCommandsArriveInAnyPieces(t *testing.T) {
	stream := joined(command("SET", "k", "a\r\nb"), []byte("PING\r\n\r\n*0\r\n"), command("GET", ""))
	for _, wrap := range []func(io.Reader) io.Reader{func(r io.Reader) io.Reader { return r }, iotest.OneByteReader, iotest.DataErrReader} {
		r := NewReader(wrap(bytes.NewReader(stream)), limits)
		for _, want := range [][]string{{"SET", "k", "a\r\nb"}, {"PING"}, {"GET", ""}} {
			c, err := r.Next()
			require.NoError(t, err)
			require.Equal(t, want, texts(c))
		}
		_, err := r.Next()
		require.Equal(t, io.EOF, err)
	}
}

func joined(parts ...[]byte) []byte { return bytes.Join(parts, nil) }

// RESP-2: a command that is too large does not end the stream.
func TestLargeCommandsAreSkippedAndTheNextOneIsRead(t *testing.T) {
	many := make([]string, limits.Args+1)
	many[0] = "MGET"
	for _, large := range [][]byte{
		command("SET", "k", strings.Repeat("v", limits.Bytes)),
		command(many...),
		command(strings.Repeat("x", 100<<10)),
	} {
		r := NewReader(bytes.NewReader(append(large, command("GET", "k")...)), limits)
		_, err := r.Next()
		require.ErrorAs(t, err, new(*TooLargeError))
		c, err := r.Next()
		require.NoError(t, err)
		require.Equal(t, []string{"GET", "k"}, texts(c))
	}
}

// RESP-3: only PING and QUIT may come without lengths.
func TestMalformedInputEndsTheStream(t *testing.T) {
	for _, bad := range []string{
		"GET / HTTP/1.1\r\n", "POST / HTTP/1.1\r\n", "SET k v\r\n", "*1048577\r\n", "*x\r\n", "*-2\r\n", "*\r\n",
		"*1\r\n:3\r\n", "*1\r\n$-1\r\n", "*1\r\n$536870913\r\n", "*1\r\n$2\r\nabcd", "*1\r\n\r\n", strings.Repeat("a", maxLine+1),
	} {
		_, err := NewReader(strings.NewReader(bad), limits).Next()
		_, ok := errors.AsType[*ProtocolError](err)
		require.True(t, ok, "%.30q: %v", bad, err)
	}
	for _, cut := range []string{"*2\r\n", "*2\r\n$3", "*2\r\n$3\r\nGET\r\n", "*1\r\n$3\r\nGE", "*1\r\n$3\r\nGET\r", "PI"} {
		_, err := NewReader(strings.NewReader(cut), limits).Next()
		require.Equal(t, io.ErrUnexpectedEOF, err, "%q", cut)
	}
}

// RESP-1: a length alone takes no memory.
func TestAnnouncedLengthsTakeNoMemory(t *testing.T) {
	wide := Limits{Args: maxArgs, Bytes: 1 << 30}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range 50 {
		_, err := NewReader(strings.NewReader("*1000000\r\n$500000000\r\nab"), wide).Next()
		require.Equal(t, io.ErrUnexpectedEOF, err)
	}
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(10<<20))
}

// RESP-5: no text in a reply ends it early.
func TestRepliesReadAsTheyWereWritten(t *testing.T) {
	for _, v := range []Version{V2, V3} {
		b := AppendError(AppendSimple(nil, "OK"), "ERR a\r\n+b")
		b = AppendInt(b, -5)
		b = AppendBulk(b, []byte("x\r\ny"))
		b = v.AppendNullArray(v.AppendNull(b))
		b = AppendInt(AppendBulk(v.AppendMap(b, 1), "proto"), int64(v))
		b = AppendArray(b, 0)
		r := bufio.NewReader(bytes.NewReader(b))
		for _, want := range []any{"OK", Error("ERR a  +b"), int64(-5), []byte("x\r\ny"), nil, nil, []any{[]byte("proto"), int64(v)}, []any{}} {
			got, err := ReadReply(r)
			require.NoError(t, err)
			require.Equal(t, want, got)
		}
		_, err := ReadReply(r)
		require.Equal(t, io.EOF, err)
	}
}

// Whatever arrives, commands stay within the limits, and survive being written and read again.
func FuzzCommands(f *testing.F) {
	f.Add(command("SET", "k", "v"))
	f.Add([]byte("PING\r\n*1\r\n$4\r\nQUIT\r\n"))
	f.Add(command("SET", "k", strings.Repeat("v", 2000)))
	f.Fuzz(func(t *testing.T, stream []byte) {
		r := NewReader(bytes.NewReader(stream), limits)
		for {
			c, err := r.Next()
			if _, tooLarge := errors.AsType[*TooLargeError](err); tooLarge {
				continue
			}
			if err != nil {
				return
			}
			size := 0
			for _, a := range c.Args {
				size += len(a)
			}
			if len(c.Args) == 0 || len(c.Args) > limits.Args || size > c.Size || c.Size > limits.Bytes {
				t.Fatalf("%d arguments of %d bytes, said to be %d", len(c.Args), size, c.Size)
			}
			again, err := NewReader(bytes.NewReader(command(texts(c)...)), limits).Next()
			require.NoError(t, err)
			require.Equal(t, c, again)
		}
	})
}

// Whatever arrives as a reply, reading it ends.
func FuzzReplies(f *testing.F) {
	f.Add([]byte("*2\r\n$1\r\na\r\n%1\r\n+k\r\n:1\r\n"))
	f.Add([]byte("-ERR x\r\n_\r\n$-1\r\n"))
	f.Fuzz(func(t *testing.T, stream []byte) {
		r := bufio.NewReader(bytes.NewReader(stream))
		for {
			if _, err := ReadReply(r); err != nil {
				return
			}
		}
	})
}
