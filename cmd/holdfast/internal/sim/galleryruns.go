package sim

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// summaryFiles are what makes a directory a run: a simulated one or a live one.
var summaryFiles = []string{"run.json", sim.LiveFile}

// savedRun is a saved run in the list.
type savedRun struct {
	Name    string
	Seed    uint64
	Outcome string
	Date    time.Time
	Bytes   int64
	Report  bool
	Live    bool // real processes, not the simulation
	// Events is the length of the run. Shrunk is set if the run is the minimized version of another
	// run.
	Events uint64
	Shrunk bool
	// Broken says why the run cannot be read, "" if it can.
	Broken string
}

// shrunkMark ends the names of shrunk runs, which are in the directories of the original ones.
const shrunkMark = "~shrunk"

// runPath returns the directory of a run.
func runPath(name string) string {
	if original, ok := strings.CutSuffix(name, shrunkMark); ok {
		return original + "/shrunk"
	}
	return name
}

// list finds the runs in a directory. Shrunk runs come first, ordered by length, because they are
// the easiest to understand. The other runs follow, newest first.
func list(root *os.Root) ([]savedRun, error) {
	entries, err := fs.ReadDir(root.FS(), ".")
	if err != nil {
		return nil, err
	}
	var runs []savedRun
	for _, e := range entries {
		if !e.IsDir() || !safe(e.Name()) {
			continue
		}
		for _, name := range []string{e.Name(), e.Name() + shrunkMark} {
			if k, ok := readSavedRun(root.FS(), name); ok {
				runs = append(runs, k)
			}
		}
	}
	slices.SortFunc(runs, func(a, b savedRun) int {
		switch {
		case a.Shrunk && b.Shrunk:
			return cmp.Or(cmp.Compare(a.Events, b.Events), cmp.Compare(a.Name, b.Name))
		case a.Shrunk:
			return -1
		case b.Shrunk:
			return 1
		}
		return cmp.Or(b.Date.Compare(a.Date), cmp.Compare(a.Name, b.Name))
	})
	return runs, nil
}

// readSavedRun reads the entry of a run; false if the directory is not a run.
func readSavedRun(files fs.FS, name string) (savedRun, bool) {
	k := savedRun{Name: name, Shrunk: strings.HasSuffix(name, shrunkMark)}
	name = runPath(name)
	info, file, err := summaryOf(files, name)
	if errors.Is(err, fs.ErrNotExist) {
		return k, false
	}
	if err != nil {
		k.Broken = err.Error()
		return k, true
	}
	k.Date, k.Live = info.ModTime(), file == sim.LiveFile
	entries, err := fs.ReadDir(files, name)
	if err != nil {
		k.Broken = err.Error()
		return k, true
	}
	for _, e := range entries {
		if i, err := e.Info(); err == nil && i.Mode().IsRegular() {
			k.Bytes += i.Size()
			k.Report = k.Report || e.Name() == sim.ReportFile
		}
	}
	s, err := readSummary(files, name, file)
	if err != nil {
		k.Broken = err.Error()
	}
	k.Seed, k.Outcome, k.Events = s.Seed, s.Outcome, s.Events
	return k, true
}

// summaryOf finds the summary of a run.
func summaryOf(files fs.FS, name string) (info fs.FileInfo, file string, err error) {
	for _, file = range summaryFiles {
		if info, err = fs.Stat(files, name+"/"+file); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return info, file, err
}

// readSummary reads the common part of both kinds of summaries.
func readSummary(files fs.FS, name, file string) (sim.Summary, error) {
	const most = 64 << 10 // bytes: a summary has some hundred
	var s sim.Summary
	f, err := files.Open(name + "/" + file)
	if err != nil {
		return s, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, most))
	if err != nil {
		return s, err
	}
	if err := json.Unmarshal(b, &s); err != nil {
		return sim.Summary{}, fmt.Errorf("%s is not the summary of a run: %w", file, err)
	}
	return s, nil
}

// safe reports whether a path element names a visible entry of a directory.
func safe(name string) bool {
	return name != "" && !strings.HasPrefix(name, ".") && !strings.ContainsAny(name, "/\\\x00:") && fs.ValidPath(name)
}
