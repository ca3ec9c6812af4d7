package check

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
)

// openSurvey locks a data directory until unlock is called. It rejects a directory that is in use
// or does not belong to a node.
func openSurvey(files env.FS, dir string) (s *survey, unlock func(), err error) {
	names, err := files.List(dir)
	if err != nil {
		next := useDataDir
		if errors.Is(err, fs.ErrPermission) {
			next = useNodeUser
		}
		return nil, nil, exit.With(exit.Failure, fmt.Errorf("cannot read the data directory: %w", err), next)
	}
	s = &survey{fs: files, dir: dir}
	if len(datadir.Foreign(names)) > 0 && !slices.Contains(names, datadir.IdentityFile) {
		return nil, nil, exit.With(exit.Failure, fmt.Errorf("%s is not a node's data directory: it has other files, but no IDENTITY", dir), useDataDir)
	}
	if !slices.Contains(names, datadir.LockFile) {
		return s, func() {}, nil // never used
	}
	lock, err := datadir.Lock(files, dir)
	switch {
	case errors.Is(err, datadir.ErrLocked):
		return nil, nil, exit.With(exit.Failure, fmt.Errorf("%w: %s", datadir.ErrLocked, dir), "stop the node first")
	case err != nil:
		return nil, nil, exit.With(exit.Failure, fmt.Errorf("cannot lock the data directory: %w", errors.Unwrap(err)), useNodeUser)
	}
	return s, func() { _ = lock.Close() }, nil // the end of the process unlocks it in any case
}

const (
	useDataDir  = "use a node's data directory (--data)"
	useNodeUser = "run the command as the node's user, or as another user who can read its files"
)

// whose names the owner of the directory.
func (s *survey) whose() string {
	if s.id.Node == 0 {
		return s.dir
	}
	return fmt.Sprintf("node %d of cluster %q in %s", s.id.Node, s.id.ClusterName, s.dir)
}

// checkIdentity reads IDENTITY. If the file is missing, the node has never served requests.
func (s *survey) checkIdentity() {
	path := s.fs.PathJoin(s.dir, datadir.IdentityFile)
	owner, err := datadir.ReadIdentity(s.fs, s.dir)
	switch {
	case err == nil:
		s.id = owner
	case errors.Is(err, datadir.ErrBadIdentity):
		s.damage(oracleIdentity, "identity", refusesIdentity, "%s: %v", path, err)
	case !errors.Is(err, fs.ErrNotExist):
		s.cannot("%s: %v", path, err)
	}
}

// checkMark reads the rejoin mark, and reports whether the data is about to be
// moved away.
func (s *survey) checkMark() (moving bool) {
	path := s.fs.PathJoin(s.dir, datadir.MarkFile)
	m, found, err := datadir.ReadMark(s.fs, s.dir)
	switch {
	case err != nil:
		s.cannot("%s: %v", path, err)
		return true // the data may be about to be moved
	case !found:
		return false
	case m.Unreadable:
		s.damage(oracleIdentity, "mark", setsAside, "%s: %s", path, m.Reason)
	case m.Moving:
		s.notes = append(s.notes, fmt.Sprintf("the data is marked as damaged, and the next start moves it away: %s", cause(m.Reason)))
	default:
		s.rejoins = m.Reason
	}
	return m.Moving
}

// noteRejoin notes the progress of a node that must rejoin.
func (s *survey) noteRejoin(groups int) {
	switch {
	case s.rejoins == "":
	case groups > 0:
		s.notes = append(s.notes, "the node has rejoined, and the next start removes the mark: "+cause(s.rejoins))
	default:
		s.notes = append(s.notes, "the node is waiting for a new replica: "+cause(s.rejoins))
	}
}

// cause strips the trailing advice from a reason.
func cause(reason string) string {
	what, _, _ := strings.Cut(reason, "; ")
	return what
}

// checkPeers reads the address book.
func (s *survey) checkPeers() {
	_, err := datadir.ReadPeers(s.fs, s.dir)
	path := s.fs.PathJoin(s.dir, "PEERS")
	switch {
	case errors.Is(err, datadir.ErrDamaged):
		s.damage(oracleIdentity, "peers", "the next start logs a warning and uses other addresses", "%s: %v", path, err)
	case err != nil:
		s.cannot("%s: %v", path, err)
	}
}

// listDamaged adds a note for each directory of damaged data that was moved away earlier.
func (s *survey) listDamaged() {
	numbers, err := datadir.Damaged(s.fs, s.dir)
	if err != nil {
		s.cannot("%v", err)
	}
	for _, n := range numbers {
		path := datadir.DamagedPath(s.fs, s.dir, n)
		why, err := datadir.DamagedReason(s.fs, path)
		if err != nil {
			why = err.Error()
		}
		s.notes = append(s.notes, fmt.Sprintf("%s has damaged data that was moved away (%s); delete it when it is no longer needed", path, cause(why)))
	}
}
