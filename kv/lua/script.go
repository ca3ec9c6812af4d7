package lua

import (
	"bytes"
	"context"
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	glua "github.com/yuin/gopher-lua"

	"github.com/holdfastdb/holdfast/kv/resp"
)

// scriptName is what error messages call a script.
const scriptName = "user_script"

// Script is a compiled script. It is immutable, and goroutines may share it.
type Script struct {
	proto    *glua.FunctionProto
	sha      string
	size     int
	noWrites bool
}

// Compile compiles a script. The text of an error is a complete Redis error reply.
func Compile(source []byte) (*Script, error) {
	if len(source) > MaxSource {
		return nil, fmt.Errorf("ERR the script has %d bytes, and the limit is %d", len(source), MaxSource)
	}
	s := &Script{sha: sha1Hex(source)}
	if bytes.HasPrefix(source, []byte("#!")) {
		end := bytes.IndexByte(source, '\n')
		if end < 0 {
			return nil, errors.New("ERR Invalid script shebang")
		}
		if err := s.parseShebang(string(source[:end])); err != nil {
			return nil, err
		}
		source = source[end:] // The newline stays, so that line numbers are right.
	}
	var err error
	if s.proto, s.size, err = compile(string(source), scriptName); err != nil {
		return nil, fmt.Errorf("ERR Error compiling script (new function): %w", err)
	}
	return s, nil
}

func (s *Script) parseShebang(line string) error {
	words := strings.Fields(line)
	if words[0] != "#!lua" {
		return fmt.Errorf("ERR Unexpected engine in script shebang: %.100s", words[0])
	}
	for _, word := range words[1:] {
		flags, ok := strings.CutPrefix(word, "flags=")
		if !ok {
			return fmt.Errorf("ERR Unknown lua shebang option: %.100s", word)
		}
		if flags == "" {
			continue
		}
		for flag := range strings.SplitSeq(flags, ",") {
			switch flag {
			case "no-writes":
				s.noWrites = true
			case "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys":
			default:
				return fmt.Errorf("ERR Unexpected flag in script shebang: %.100s", flag)
			}
		}
	}
	return nil
}

// SHA returns the SHA-1 digest of the source in lowercase hexadecimal.
func (s *Script) SHA() string { return s.sha }

// Size returns an estimate of the bytes of memory that the script occupies.
func (s *Script) Size() int { return s.size }

// NoWrites reports whether the script's shebang has the flag no-writes. Enforcing the flag is up to
// Call.Command.
func (s *Script) NoWrites() bool { return s.noWrites }

// Call is the input of one run of a script.
type Call struct {
	// Keys and Args become KEYS and ARGV.
	Keys, Args [][]byte
	// Version is the protocol version of the client, in which Run encodes its reply.
	Version resp.Version
	// Command executes redis.call and redis.pcall, and returns a reply that is encoded in v and may
	// be an error reply. It may keep args, and the sandbox does not keep reply. An error aborts the
	// script.
	Command func(args [][]byte, v resp.Version) (reply []byte, err error)
	// Reserve, if not nil, is asked for that many more bytes whenever the script outgrows a small
	// allowance plus its earlier reservations. An error aborts the script.
	Reserve func(bytes int) error
	// Slow, if not nil, is called once when the script has computed for a few milliseconds. It may
	// block, to let other work go first. An error aborts the script.
	Slow func() error
	// Seed seeds math.random.
	Seed uint64
}

// Run runs the script and returns its encoded reply, which is an error reply if the script raised
// an error. If the script is aborted, Run returns the reason instead: a *LimitError, the error of
// ctx, or the error that a function of the Call returned.
func (s *Script) Run(ctx context.Context, c Call) (reply []byte, err error) {
	return s.run(ctx, c, defaultLimits)
}

func (s *Script) run(ctx context.Context, c Call, l limits) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	box := sandboxes.Get().(*sandbox)
	reply, err := box.run(ctx, s, c, l)
	// A large run may have left large values in unused registers, which the pool would keep alive.
	if err == nil && box.allocated <= allowance {
		box.reset()
		sandboxes.Put(box)
	}
	return reply, err
}

func sha1Hex(data []byte) string {
	sum := sha1.Sum(data)
	return hex.EncodeToString(sum[:])
}
