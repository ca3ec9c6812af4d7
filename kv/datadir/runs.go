package datadir

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/kv/env"
)

// RunsFile is the name of the file with the runs of a data directory.
const RunsFile = "RUNS"

// KeptRuns is how many earlier runs a directory remembers. A node that misses more runs of a peer
// than this cannot determine whether the peer's data is a copy.
const KeptRuns = 256

// Run is the period from one start of a node on its data directory until it stops.
type Run struct {
	// History is chosen at random for the directory's first run, Number counts the runs since then,
	// and ID is chosen at random for this run. None of them is 0.
	History, Number, ID uint64
	// Durable is the number of the newest frame in the log when the run began.
	Durable uint64
}

// Runs are the runs of a data directory.
type Runs struct {
	Current Run
	// Past are the ids of the earlier runs, newest first, at most KeptRuns.
	Past []uint64
	// Address is the address that the node advertised in this run.
	Address string
}

// BeginRun durably records the start of a run, before the node sends any message to a peer. moved
// reports whether the previous run had a different address. draw returns nonzero random numbers.
// ErrDamaged means that the file could not be read and a new history has begun. After any other
// error, no run has begun.
func BeginRun(files env.FS, dir, address string, durable uint64, draw func() uint64) (r Runs, moved bool, err error) {
	old, _, lost := ReadRuns(files, dir)
	if lost != nil && !errors.Is(lost, ErrDamaged) {
		return Runs{}, false, lost
	}
	r = old.Next(address, durable, draw)
	if err := writeLines(files, dir, RunsFile, r.lines()); err != nil {
		return Runs{}, false, err
	}
	return r, old.Address != "" && old.Address != address, lost
}

// Next returns the runs with one more run added. The first run of a directory follows the zero
// value.
func (r *Runs) Next(address string, durable uint64, draw func() uint64) Runs {
	c := r.Current
	next := Runs{Current: Run{History: c.History, Number: c.Number + 1, Durable: durable}, Address: address}
	if c.History == 0 {
		next.Current.History = draw()
	} else {
		next.Past = append([]uint64{c.ID}, r.Past[:min(len(r.Past), KeptRuns-1)]...)
	}
	next.Current.ID = draw()
	return next
}

func (r *Runs) lines() []string {
	lines := []string{
		fmt.Sprintf("run %016x %d %016x %d", r.Current.History, r.Current.Number, r.Current.ID, r.Current.Durable),
		"address " + strconv.Quote(r.Address),
	}
	for _, id := range r.Past {
		lines = append(lines, fmt.Sprintf("past %016x", id))
	}
	return lines
}

// ReadRuns returns the runs of a directory, and whether there are any. Errors: ErrDamaged,
// ErrNewerFormat, and file system errors.
func ReadRuns(files env.FS, dir string) (r Runs, found bool, err error) {
	lines, found, err := readLines(files, dir, RunsFile)
	if !found {
		return Runs{}, false, err
	}
	if r, err = parseRuns(lines); err != nil {
		return Runs{}, false, fmt.Errorf("%w: %s: %v", ErrDamaged, RunsFile, err)
	}
	return r, true, nil
}

func parseRuns(lines []string) (r Runs, err error) {
	if len(lines) < 2 {
		return r, fmt.Errorf("%d lines", len(lines))
	}
	c := &r.Current
	if _, err := fmt.Sscanf(lines[0], "run %016x %d %016x %d", &c.History, &c.Number, &c.ID, &c.Durable); err != nil {
		return r, err
	}
	quoted, _ := strings.CutPrefix(lines[1], "address ")
	if r.Address, err = strconv.Unquote(quoted); err != nil {
		return r, fmt.Errorf("%q: %w", lines[1], err)
	}
	for _, line := range lines[2:] {
		var id uint64
		if _, err := fmt.Sscanf(line, "past %016x", &id); err != nil {
			return r, fmt.Errorf("%q: %w", line, err)
		}
		r.Past = append(r.Past, id)
	}
	return r, nil
}

// PeerRunsFile is the name of the file that records the known runs of a node's peers.
const PeerRunsFile = "PEERRUNS"

// PeerRun is the newest run of another node that a node knows of.
type PeerRun struct {
	Node env.NodeID
	// Store is the store id of that node's log.
	Store uint64
	// History, Number and ID identify the run.
	History, Number, ID uint64
	// Durable is the newest frame of that log that is known to have been durable.
	Durable uint64
	// Address is the address that the node advertised.
	Address string
}

// WritePeerRuns replaces the known runs of other nodes. It skips the write if the file already has
// this content.
func WritePeerRuns(files env.FS, dir string, runs []PeerRun) error {
	lines := make([]string, 0, len(runs))
	for _, r := range runs {
		lines = append(lines, fmt.Sprintf("node %d store %d run %016x %d %016x durable %d address %s",
			r.Node, r.Store, r.History, r.Number, r.ID, r.Durable, strconv.Quote(r.Address)))
	}
	slices.Sort(lines)
	return updateLines(files, dir, PeerRunsFile, lines)
}

// ReadPeerRuns returns what WritePeerRuns stored last, nil if it never did. Errors: ErrDamaged,
// ErrNewerFormat, and file system errors. They only deserve a warning.
func ReadPeerRuns(files env.FS, dir string) ([]PeerRun, error) {
	lines, found, err := readLines(files, dir, PeerRunsFile)
	if !found {
		return nil, err
	}
	runs := make([]PeerRun, 0, len(lines))
	for _, line := range lines {
		var r PeerRun
		head, quoted, _ := strings.Cut(line, " address ")
		_, err := fmt.Sscanf(head, "node %d store %d run %016x %d %016x durable %d", &r.Node, &r.Store, &r.History, &r.Number, &r.ID, &r.Durable)
		if err == nil {
			r.Address, err = strconv.Unquote(quoted)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %s: the line %q: %v", ErrDamaged, PeerRunsFile, line, err)
		}
		runs = append(runs, r)
	}
	return runs, nil
}
