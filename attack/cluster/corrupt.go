package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
)

// victim is a file that can be corrupted.
type victim struct {
	name string
	info fs.FileInfo
	// used is the file's size without its trailing zeros. Servers preallocate their logs, and
	// damage to the unused part would test little.
	used int64
}

// Corrupt flips a bit in one of the files of a node that is down, or truncates the file, as the
// seed chooses. Unless pattern is empty, the file's name or relative path matches it. Corrupt
// describes the damage, or returns "" if there is no such file. It spares Program.Files, and files
// with several hard links, since one of those may be outside the node's directory (CLUSTER-5).
func (c *Cluster) Corrupt(_ context.Context, id uint64, seed uint64, pattern string) (damage string, err error) {
	err = c.act(id, "corrupting", func(n *node) error {
		if c.lifeOf(n) != nil {
			return errRunning
		}
		root, err := openData(n.Dir)
		if err != nil {
			return err
		}
		defer root.Close()
		random := rand.New(rand.NewPCG(seed, 0))
		names := slices.DeleteFunc(n.dataFiles(), func(name string) bool {
			byPath, _ := filepath.Match(pattern, name)
			byName, _ := filepath.Match(pattern, filepath.Base(name))
			return pattern != "" && !byPath && !byName
		})
		v, err := chooseVictim(root, names, random)
		if v == nil {
			return err
		}
		if damage, err = v.damage(root, random); err != nil {
			return err
		}
		if n.disk != nil {
			n.disk.Forget(v.info)
		}
		c.markDamaged(n, true)
		n.log.Note("%s", damage)
		return nil
	})
	return damage, err
}

// chooseVictim returns one of the files that have data, or nil if there is none.
func chooseVictim(root *os.Root, names []string, random *rand.Rand) (*victim, error) {
	for _, i := range random.Perm(len(names)) {
		info, err := root.Lstat(names[i])
		if err != nil {
			return nil, err
		}
		if !info.Mode().IsRegular() || info.Mode()&0o400 == 0 || hardLinks(info) > 1 {
			continue
		}
		file, err := root.Open(names[i])
		if err != nil {
			return nil, err
		}
		used, err := usedSize(file, info.Size())
		if err := errors.Join(err, file.Close()); err != nil {
			return nil, err
		}
		if used > 0 {
			return &victim{name: names[i], info: info, used: used}, nil
		}
	}
	return nil, nil
}

// usedSize returns the position after the last byte that is not zero.
func usedSize(file io.ReaderAt, size int64) (int64, error) {
	buffer := make([]byte, 64<<10)
	for end := size; end > 0; {
		start := max(0, end-int64(len(buffer)))
		block := buffer[:end-start]
		if n, err := file.ReadAt(block, start); n < len(block) {
			return 0, err
		}
		if used := len(bytes.TrimRight(block, "\x00")); used > 0 {
			return start + int64(used), nil
		}
		end = start
	}
	return 0, nil
}

func (v *victim) damage(root *os.Root, random *rand.Rand) (damage string, err error) {
	if mode := v.info.Mode(); mode&0o200 == 0 {
		if err := root.Chmod(v.name, mode|0o200); err != nil {
			return "", err
		}
		defer func() { err = errors.Join(err, root.Chmod(v.name, mode)) }()
	}
	file, err := root.OpenFile(v.name, os.O_RDWR, 0)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	offset := random.Int64N(v.used)
	if random.IntN(2) == 0 {
		return fmt.Sprintf("truncated %s from %d to %d bytes", v.name, v.info.Size(), offset), file.Truncate(offset)
	}
	b, bit := make([]byte, 1), random.IntN(8)
	if _, err := file.ReadAt(b, offset); err != nil {
		return "", err
	}
	b[0] ^= 1 << bit
	_, err = file.WriteAt(b, offset)
	return fmt.Sprintf("flipped bit %d of byte %d in %s", bit, offset, v.name), err
}
