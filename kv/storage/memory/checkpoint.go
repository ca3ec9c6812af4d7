package memory

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/env"
)

const (
	checkpointMagic   = "HFCKPT"
	checkpointVersion = 1
	checkpointPrefix  = "checkpoint-"
	checkpointHeader  = len(checkpointMagic) + 1 + 8 + 8
	checkpointTrailer = 8
	// checkpointBuffer is how much is buffered for one write to the file.
	checkpointBuffer = 1 << 20
)

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", env.ErrCorrupt, fmt.Sprintf(format, args...))
}

func (e *Engine) checkpointPath(number uint64) string {
	return e.files.PathJoin(e.dir, fmt.Sprintf("%s%020d", checkpointPrefix, number))
}

// save makes the current state the newest checkpoint.
func (e *Engine) save() error {
	next := e.checkpoint + 1
	name := e.checkpointPath(next)
	if err := e.writeCheckpoint(name+env.TempSuffix, next); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	if err := e.files.Rename(name+env.TempSuffix, name); err != nil {
		return err
	}
	if err := e.files.SyncDir(e.dir); err != nil {
		return err
	}
	if e.checkpoint != 0 {
		if err := e.files.Remove(e.checkpointPath(e.checkpoint)); err != nil {
			return err
		}
	}
	e.checkpoint = next
	return nil
}

// writeCheckpoint writes the state to a new file and syncs it.
func (e *Engine) writeCheckpoint(name string, number uint64) (err error) {
	f, err := e.files.Create(name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	var sum xxhash.Digest
	sum.Reset()
	buf := append(e.buf[:0], checkpointMagic...)
	buf = append(buf, checkpointVersion)
	buf = binary.BigEndian.AppendUint64(buf, number)
	buf = binary.BigEndian.AppendUint64(buf, uint64(e.pairs.Len()))
	drain := func() bool {
		_, _ = sum.Write(buf) // never fails
		_, err = f.Write(buf)
		buf = buf[:0]
		return err == nil
	}
	e.pairs.Scan(func(p pair) bool {
		for _, field := range [][]byte{p.key, p.value} {
			buf = binary.AppendUvarint(buf, uint64(len(field)))
			buf = append(buf, field...)
		}
		return len(buf) < checkpointBuffer || drain()
	})
	e.buf = buf
	if err == nil && drain() {
		_, err = f.Write(binary.BigEndian.AppendUint64(nil, sum.Sum64()))
	}
	if err != nil {
		return err
	}
	return f.Sync()
}

// load reads the newest checkpoint and removes older or unfinished checkpoints that a crash left
// behind.
func (e *Engine) load() error {
	newest, stale, err := e.find()
	if errors.Is(err, fs.ErrNotExist) {
		err = env.MakeDir(e.files, e.dir, 0o755)
	}
	if err != nil {
		return err
	}
	if newest == 0 {
		return e.save() // so that the loss of all files is noticed
	}
	if err := e.read(newest); err != nil {
		return err
	}
	if len(stale) > 0 { // the name of the newest may not be durable yet
		if err := e.files.SyncDir(e.dir); err != nil {
			return err
		}
	}
	for _, name := range stale {
		if err := e.files.Remove(name); err != nil {
			return err
		}
	}
	return nil
}

// find returns the number of the newest checkpoint, 0 if there is none, and the files that it makes
// obsolete.
func (e *Engine) find() (newest uint64, stale []string, err error) {
	names, err := e.files.List(e.dir)
	if err != nil {
		return 0, nil, err
	}
	for _, name := range names {
		digits, ours := strings.CutPrefix(name, checkpointPrefix)
		if !ours {
			continue
		}
		number, err := strconv.ParseUint(digits, 10, 64)
		switch {
		case strings.HasSuffix(name, env.TempSuffix):
			stale = append(stale, e.files.PathJoin(e.dir, name))
		case err != nil || number == 0:
			return 0, nil, damaged("file %s has the name of a checkpoint but no valid number", name)
		case number > newest:
			if newest != 0 {
				stale = append(stale, e.checkpointPath(newest))
			}
			newest = number
		default:
			stale = append(stale, e.checkpointPath(number))
		}
	}
	return newest, stale, nil
}

// read loads the state from a checkpoint.
func (e *Engine) read(number uint64) error {
	name := e.checkpointPath(number)
	if err := e.readCheckpoint(name, number); err != nil {
		return fmt.Errorf("checkpoint %s cannot be used: %w", name, err)
	}
	e.checkpoint = number
	return nil
}

func (e *Engine) readCheckpoint(name string, number uint64) error {
	b, err := env.ReadFile(e.files, name)
	if err != nil {
		return err
	}
	if len(b) < checkpointHeader+checkpointTrailer || string(b[:len(checkpointMagic)]) != checkpointMagic {
		return damaged("it does not start like a checkpoint")
	}
	body, trailer := b[:len(b)-checkpointTrailer], b[len(b)-checkpointTrailer:]
	if xxhash.Sum64(body) != binary.BigEndian.Uint64(trailer) {
		return damaged("its checksum does not match")
	}
	// Only after the checksum has matched can an unknown version be distinguished from damage.
	if v := b[len(checkpointMagic)]; v != checkpointVersion {
		return fmt.Errorf("it has format version %d, this build knows %d", v, checkpointVersion)
	}
	header := body[len(checkpointMagic)+1:]
	if n := binary.BigEndian.Uint64(header); n != number {
		return damaged("it is checkpoint %d under the name of another checkpoint", n)
	}
	return e.readPairs(body[checkpointHeader:], binary.BigEndian.Uint64(header[8:]))
}

func (e *Engine) readPairs(b []byte, count uint64) error {
	field := func() ([]byte, bool) {
		n, w := binary.Uvarint(b)
		if w <= 0 || n > uint64(len(b)-w) {
			return nil, false
		}
		v := bytes.Clone(b[w : w+int(n)])
		b = b[w+int(n):]
		return v, true
	}
	for range count {
		key, ok := field()
		value, ok2 := field()
		if !ok || !ok2 {
			return damaged("it ends within a pair")
		}
		e.pairs.Set(pair{key, value})
	}
	if len(b) != 0 || uint64(e.pairs.Len()) != count {
		return damaged("it does not hold as many pairs as it says")
	}
	return nil
}
