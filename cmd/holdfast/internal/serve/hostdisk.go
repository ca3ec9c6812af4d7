package serve

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/osio"
)

const (
	// syncs is the number of writes that are measured. Each has syncBytes, like a typical log
	// commit.
	syncs, syncBytes = 200, 4096
	// leastSpace is for the log and an almost empty engine.
	leastSpace = 1 << 30
	// probeFile is written in the data directory.
	probeFile = "check-host" + env.TempSuffix
)

// volume is the file system of a directory. kind describes an unsuitable file system, and is empty
// otherwise.
type volume struct {
	free uint64
	kind string
}

func checkDisk(_ context.Context, n *hostNeeds) []finding {
	dir, err := existing(n.Dir)
	if err != nil {
		return []finding{problem("check --data, and that the disk is mounted", "the data directory: %v", err)}
	}
	var all []finding
	v, err := volumeOf(dir)
	if err == nil {
		all = v.findings(dir)
	} else if !errors.Is(err, errors.ErrUnsupported) {
		all = []finding{unknown("the free space in %s: %v", dir, err)}
	}
	times, err := timeSyncs(osio.RealFS(), dir)
	if err != nil {
		return append(all, problem("let the user of the node write to the data directory, and check the disk", "cannot write to %s: %v", dir, err))
	}
	return append(all, checkSyncs(times, n.ElectionTimeout))
}

// existing returns the directory or, if that does not exist yet, its nearest existing ancestor.
func existing(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	for err == nil {
		info, failed := os.Stat(dir)
		above := filepath.Dir(dir)
		switch {
		case failed == nil && info.IsDir():
			return dir, nil
		case failed == nil:
			return "", fmt.Errorf("%s is a file", dir)
		case !errors.Is(failed, fs.ErrNotExist) || above == dir:
			return "", failed
		}
		dir = above
	}
	return "", err
}

func (v volume) findings(dir string) []finding {
	all := []finding{fine("%s free in %s", style.Size(v.free), dir)}
	if v.free < leastSpace {
		all[0] = problem("free some space, or use another disk: twice the node's share of the data, and 1 GiB", "only %s free in %s", style.Size(v.free), dir)
	}
	if v.kind != "" {
		all = append(all, problem("use a file system on a local disk, or on a block device such as a cloud volume", "%s is on %s", dir, v.kind))
	}
	return all
}

// timeSyncs measures writes like those of the log: they go into a preallocated file, and each is
// durable before the next starts.
func timeSyncs(files env.FS, dir string) (times []time.Duration, err error) {
	name := files.PathJoin(dir, probeFile)
	f, err := files.Create(name)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close(), files.Remove(name)) }()
	if _, err := f.Write(make([]byte, syncs*syncBytes)); err != nil {
		return nil, err
	}
	if err := f.Sync(); err != nil {
		return nil, err
	}
	block := make([]byte, syncBytes)
	for i := range syncs {
		block[0] = byte(i) | 1
		begin := time.Now()
		if _, err := f.WriteAt(block, int64(i)*syncBytes); err != nil {
			return nil, err
		}
		if err := f.SyncData(); err != nil {
			return nil, err
		}
		times = append(times, time.Since(begin))
	}
	return times, nil
}

// checkSyncs compares the 99th percentile with a quarter of the election timeout. A leader with a
// slower disk loses its leadership under load.
func checkSyncs(times []time.Duration, election time.Duration) finding {
	sorted := slices.Sorted(slices.Values(times))
	p50, p99 := sorted[len(sorted)/2], sorted[len(sorted)*99/100]
	text := fmt.Sprintf("a durable write takes %s, and %s at the 99th percentile", style.Duration(p50), style.Duration(p99))
	if p99 > election/4 {
		return problem("use a faster disk; or raise --election-timeout to more than four times this, and --heartbeat to a quarter of that, on all nodes",
			"%s: too slow for --election-timeout %v", text, election)
	}
	return fine("%s", text)
}
