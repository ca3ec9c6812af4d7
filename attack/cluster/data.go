package cluster

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/attack/process"
)

// dataMode is the mode of a data directory. PostgreSQL refuses a directory that others can read.
const dataMode = 0o700

var errRunning = errors.New("the node must be down")

// Init runs the Init commands of all nodes and writes their Files. It returns the error of the
// first node that has one.
func (c *Cluster) Init(ctx context.Context) error {
	errs := make([]error, len(c.nodes))
	var all sync.WaitGroup
	for i, n := range c.nodes {
		all.Go(func() {
			errs[i] = c.act(n.ID, "initializing", func(n *node) error { return c.initialize(ctx, n) })
		})
	}
	all.Wait()
	return cmp.Or(errs...)
}

func (c *Cluster) initialize(ctx context.Context, n *node) error {
	if c.lifeOf(n) != nil {
		return errRunning
	}
	// A command may run the server for a moment, for example to create a user.
	n.releasePorts()
	defer func() { _ = c.reclaimPorts(n) }() // The next start tries again, and reports a failure.
	for _, command := range n.program.Init {
		output := process.LastBytes{Max: maxOutput}
		cmd := c.command(n, command)
		cmd.Stdout = io.MultiWriter(n.log, &output)
		cmd.Stderr = cmd.Stdout
		if err := c.run(ctx, cmd); err != nil {
			return commandError(command, err, process.LastLines(output.String()))
		}
	}
	return writeFiles(n.Dir, n.program.Files)
}

// openData opens a data directory, which the node may have replaced with a link (CLUSTER-5).
func openData(dir string) (*os.Root, error) {
	info, err := os.Lstat(dir)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return nil, errors.New(dir + " is no longer a directory")
	}
	return os.OpenRoot(dir)
}

func writeFiles(dir string, files map[string]string) error {
	root, err := openData(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	for name, text := range files {
		mode := fs.FileMode(0o600)
		if strings.HasPrefix(text, "#!") {
			mode = 0o700
		}
		if err := root.MkdirAll(filepath.Dir(name), dataMode); err != nil {
			return err
		}
		if err := root.WriteFile(name, []byte(text), mode); err != nil {
			return err
		}
	}
	return nil
}

// Wipe returns the directory of a node that is down to its state before the first start. It returns
// the number of regular files that it removed, apart from Program.Files.
func (c *Cluster) Wipe(ctx context.Context, id uint64) (files int, err error) {
	err = c.act(id, "wiping", func(n *node) error {
		if c.lifeOf(n) != nil {
			return errRunning
		}
		files = len(n.dataFiles())
		if err := n.emptyData(); err != nil {
			return err
		}
		c.markDamaged(n, false)
		n.log.Note("wiped %d files", files)
		return c.initialize(ctx, n)
	})
	return files, err
}

func (n *node) emptyData() error {
	if n.disk != nil {
		n.disk.Close() // It forgets the old files, and remains usable.
	}
	if err := removeTree(n.Dir); err != nil {
		return err
	}
	return os.Mkdir(n.Dir, dataMode)
}

// dataFiles returns the relative paths of a node's regular files in lexical order, apart from
// Program.Files and those in directories that cannot be read.
func (n *node) dataFiles() (names []string) {
	given := map[string]bool{}
	for name := range n.program.Files {
		given[filepath.Clean(name)] = true
	}
	_ = filepath.WalkDir(n.Dir, func(path string, entry fs.DirEntry, err error) error {
		if name, _ := filepath.Rel(n.Dir, path); err == nil && entry.Type().IsRegular() && !given[name] {
			names = append(names, name)
		}
		return nil
	})
	return names
}

func (c *Cluster) markDamaged(n *node, corrupted bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n.wiped, n.corrupted = !corrupted, corrupted
}

// removeTree removes a directory, even if it contains read-only directories.
func removeTree(dir string) error {
	if os.RemoveAll(dir) == nil {
		return nil
	}
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			_ = os.Chmod(path, dataMode) // RemoveAll reports the consequence of a failure.
		}
		return nil
	})
	return os.RemoveAll(dir)
}
