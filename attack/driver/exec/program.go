package exec

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/wire"
	"github.com/holdfastdb/holdfast/attack/process"
)

// tailSize is how many of the last bytes of standard error are kept for error messages.
const tailSize = 2000

const stdoutHint = "Standard output is for one reply per request: print diagnostics to standard error."

var errExited = errors.New("the client program exited")

// output is a line of standard output, or the reason why it could not be read.
type output struct {
	line []byte
	err  error
}

// program is one run of a client's program.
type program struct {
	group  *process.Group
	stdin  *os.File
	stdout *os.File
	stderr *tail
	// requests has room for the one unanswered request, so that sending never blocks (EXEC-1).
	requests chan []byte
	// lines is closed at the end of standard output.
	lines   chan output
	killed  chan struct{}
	once    sync.Once
	workers sync.WaitGroup
	// lastID is the msg_id of the last request.
	lastID int64
}

func spawn(command string, env driver.Env, network process.Network) (*program, error) {
	inRead, inWrite, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer inRead.Close()
	outRead, outWrite, err := os.Pipe()
	if err != nil {
		inWrite.Close()
		return nil, err
	}
	defer outWrite.Close()
	p := &program{
		stdin: inWrite, stdout: outRead, stderr: &tail{log: env.Log, last: process.LastBytes{Max: tailSize}},
		requests: make(chan []byte, 1), lines: make(chan output), killed: make(chan struct{}),
	}
	p.group, err = process.Spawn(process.Command{Shell: command, Dir: env.Dir, Stdin: inRead, Stdout: outWrite, Stderr: p.stderr, Network: network})
	if err != nil {
		inWrite.Close()
		outRead.Close()
		return nil, err
	}
	p.workers.Go(p.write)
	p.workers.Go(p.read)
	return p, nil
}

func (p *program) write() {
	for {
		select {
		case line := <-p.requests:
			_, _ = p.stdin.Write(line) // An exit is noticed at the end of standard output.
		case <-p.killed:
			return
		}
	}
}

func (p *program) read() {
	defer close(p.lines)
	for r := wire.NewReader(p.stdout); ; {
		line, err := r.Line()
		if err == io.EOF || err == io.ErrUnexpectedEOF || errors.Is(err, os.ErrClosed) {
			return
		}
		select {
		case p.lines <- output{bytes.Clone(line), err}:
		case <-p.killed:
			return
		}
		if err != nil {
			return
		}
	}
}

// kill ends the program, and returns when its standard error is complete.
func (p *program) kill() error {
	err := p.group.Kill()
	p.once.Do(func() {
		close(p.killed)
		p.stdin.Close()
		p.stdout.Close()
	})
	p.workers.Wait()
	return err
}

// send queues a request. The previous request must have been answered.
func (p *program) send(src, dest string, body wire.Body) error {
	p.lastID++
	body["msg_id"] = p.lastID
	line, err := wire.Encode(src, dest, body)
	if err != nil {
		return &driver.FatalError{Err: err}
	}
	select {
	case out, ok := <-p.lines:
		if ok {
			return driver.Fatalf("the client program printed a line without being asked: %.300q\n%s", out.line, stdoutHint)
		}
	default:
	}
	select {
	case p.requests <- line:
		return nil
	default:
		return driver.Fatalf("the client program replies without reading its standard input")
	}
}

// receive returns the body of the reply to the last request.
func (p *program) receive(ctx context.Context) (json.RawMessage, error) {
	var out output
	var ok bool
	select {
	case out, ok = <-p.lines:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if !ok {
		select {
		case <-p.group.Done():
			return nil, fmt.Errorf("%w (%s)", errExited, p.group.Status())
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	if out.err != nil {
		return nil, driver.Fatalf("reading the output of the client program: %w", out.err)
	}
	m, h, err := wire.Parse(out.line)
	if err == nil && h.InReplyTo != nil && *h.InReplyTo != p.lastID {
		err = fmt.Errorf("its in_reply_to is not %d", p.lastID)
	}
	if err != nil {
		return nil, driver.Fatalf("the client program printed a line that is not a reply, because %w: %.300q\n%s", err, out.line, stdoutHint)
	}
	return m.Body, nil
}

// tail passes standard error on to a log, and keeps its end.
type tail struct {
	log  io.Writer
	last process.LastBytes
}

func (t *tail) Write(b []byte) (int, error) {
	if t.log != nil {
		_, _ = t.log.Write(b) // A full disk must not break the program's pipe.
	}
	return t.last.Write(b)
}

func (t *tail) String() string {
	return strings.TrimSpace(strings.ToValidUTF8(t.last.String(), "?"))
}
