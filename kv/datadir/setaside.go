package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/kv/env"
)

// MarkFile is the name of the file with the rejoin mark.
const MarkFile = "REJOIN"

// KeptDamaged is how many damaged directories are kept; older directories are deleted (DDIR-5), as
// a disk that keeps damaging data would otherwise be filled with it.
const KeptDamaged = 3

const (
	damagedPrefix = "damaged-"
	reasonFile    = "reason.txt"
)

// Mark records that a node's data was set aside or lost, and that it must rejoin its group under a
// new replica id.
type Mark struct {
	// Number is the N of the damaged-N directory that holds the data; 0 if there was none
	// to set aside.
	Number uint64
	// Reason is a human-readable description of what was wrong.
	Reason string
	// Moving: the move to damaged-N may not be complete.
	Moving bool
	// Store is the store id of the log that replaces the old log, or 0 until that is chosen. No
	// other log may be opened while the mark exists (DDIR-10).
	Store uint64
	// Unreadable is set by ReadMark if the file was damaged, so that the other fields are only a
	// safe substitute. It is not stored.
	Unreadable bool
}

// ReadMark returns the mark, and whether there is one. An unreadable mark counts as a mark
// (DDIR-4). Errors: ErrNewerFormat, and file system errors.
func ReadMark(files env.FS, dir string) (m Mark, found bool, err error) {
	lines, found, err := readLines(files, dir, MarkFile)
	if found {
		m, err = decodeMark(lines)
	}
	if !errors.Is(err, ErrDamaged) {
		return m, found, err
	}
	numbers, listErr := Damaged(files, dir)
	if listErr != nil {
		return Mark{}, false, listErr
	}
	return Mark{Number: next(numbers), Reason: "the mark that the node has to rejoin was damaged: " + err.Error(), Moving: true, Unreadable: true}, true, nil
}

// WriteMark replaces the mark.
func WriteMark(files env.FS, dir string, m Mark) error {
	return writeLines(files, dir, MarkFile, []string{
		fmt.Sprintf("number %d", m.Number),
		fmt.Sprintf("moving %t", m.Moving),
		fmt.Sprintf("store %d", m.Store),
		"reason " + strconv.Quote(m.Reason),
	})
}

func decodeMark(lines []string) (m Mark, err error) {
	if len(lines) == 4 {
		_, err = fmt.Sscanf(strings.Join(lines[:3], "\n"), "number %d\nmoving %t\nstore %d", &m.Number, &m.Moving, &m.Store)
		if quoted, ok := strings.CutPrefix(lines[3], "reason "); ok && err == nil {
			if m.Reason, err = strconv.Unquote(quoted); err == nil {
				return m, nil
			}
		}
	}
	return Mark{}, fmt.Errorf("%w: %q is not a mark", ErrDamaged, lines)
}

// Damaged lists the numbers of the damaged directories, ascending.
func Damaged(files env.FS, dir string) ([]uint64, error) {
	names, err := files.List(dir)
	if err != nil {
		return nil, err
	}
	var numbers []uint64
	for _, name := range names {
		text, found := strings.CutPrefix(name, damagedPrefix)
		if n, err := strconv.ParseUint(text, 10, 63); found && err == nil {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, nil
}

func next(numbers []uint64) uint64 {
	if len(numbers) == 0 {
		return 1
	}
	return numbers[len(numbers)-1] + 1
}

// DamagedPath returns the directory with the data that was set aside under a number.
func DamagedPath(files env.FS, dir string, number uint64) string {
	return files.PathJoin(dir, damagedPrefix+strconv.FormatUint(number, 10))
}

// DamagedReason returns why the data in a damaged directory was set aside.
func DamagedReason(files env.FS, damaged string) (string, error) {
	reason, err := readSmallFile(files, files.PathJoin(damaged, reasonFile))
	return strings.TrimSpace(string(reason)), err
}

// SetAside moves the log and the engine into a directory damaged-N and marks that the node has to
// rejoin; both must be closed. After a crash in the middle the next Open completes it.
func (d *Dir) SetAside(reason string) error {
	if err := d.begin(reason); err != nil {
		return err
	}
	return d.resume()
}

// begin durably records that the data is to be set aside.
func (d *Dir) begin(reason string) error {
	m, found, err := ReadMark(d.files, d.path)
	if err == nil && found && m.Moving {
		return nil
	}
	var numbers []uint64
	if err == nil {
		numbers, err = Damaged(d.files, d.path)
	}
	if err == nil {
		err = WriteMark(d.files, d.path, Mark{Number: next(numbers), Reason: reason, Moving: true})
	}
	if err != nil {
		return ioError(d.path, "set the damaged data aside in", err)
	}
	return nil
}

// resume reads the mark and completes a move that is in progress. It first records in IDENTITY that
// the data may be missing, which is intended while the mark exists, and removes the initial members
// from it (DDIR-3).
func (d *Dir) resume() error {
	m, found, err := ReadMark(d.files, d.path)
	if err != nil {
		return ioError(d.path, "read the mark in", err)
	}
	d.mark = nil
	if !found {
		return nil
	}
	d.mark = &m
	if !m.Moving && len(d.id.InitialMembers) == 0 {
		return nil
	}
	id, state := d.id, d.state
	id.InitialMembers = nil
	if m.Moving {
		state = stateCreating
	}
	if err := d.identify(id, state); err != nil || !m.Moving {
		return err
	}
	if err := d.move(); err != nil {
		return ioError(d.path, "set the damaged data aside in", err)
	}
	return nil
}

// move renames the directories that have not been moved yet, and records that the move is complete.
func (d *Dir) move() error {
	target := DamagedPath(d.files, d.path, d.mark.Number)
	if err := env.MakeDir(d.files, target, 0o700); err != nil {
		return err
	}
	if err := env.ReplaceFile(d.files, d.files.PathJoin(target, reasonFile), []byte(d.mark.Reason+"\n")); err != nil {
		return err
	}
	for _, sub := range []string{WALDir, EngineDir} {
		to, err := freeName(d.files, d.files.PathJoin(target, sub))
		if err != nil {
			return err
		}
		if err := d.files.Rename(d.files.PathJoin(d.path, sub), to); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		// Sync the new name first: a crash in between may leave one name or both, but never
		// neither.
		if err := errors.Join(d.files.SyncDir(target), d.files.SyncDir(d.path)); err != nil {
			return err
		}
	}
	d.mark.Moving = false
	if err := WriteMark(d.files, d.path, *d.mark); err != nil {
		return err
	}
	d.prune()
	return nil
}

// freeName returns path, or path with a number appended if it already exists: a crash in the middle
// of a rename may have left both names, and renaming onto the other name of the same directory does
// nothing.
func freeName(files env.FS, path string) (string, error) {
	name := path
	for i := 1; ; i++ {
		_, err := files.Stat(name)
		if errors.Is(err, fs.ErrNotExist) {
			return name, nil
		}
		if err != nil {
			return "", err
		}
		name = fmt.Sprintf("%s-%d", path, i)
	}
}

// prune deletes the oldest damaged directories. If a deletion fails, it is retried the next time.
func (d *Dir) prune() {
	numbers, _ := Damaged(d.files, d.path)
	for _, n := range numbers {
		if n+KeptDamaged <= d.mark.Number {
			_ = d.files.RemoveAll(DamagedPath(d.files, d.path, n))
		}
	}
	_ = d.files.SyncDir(d.path)
}

// rejoined removes the mark, durably: the node has new replicas in its log.
func (d *Dir) rejoined() error {
	err := d.files.Remove(d.files.PathJoin(d.path, MarkFile))
	if err == nil {
		err = d.files.SyncDir(d.path)
	}
	if err != nil {
		return ioError(d.path, "remove the mark from", err)
	}
	d.mark = nil
	return nil
}
