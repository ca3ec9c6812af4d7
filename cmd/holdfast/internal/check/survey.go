package check

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
)

// survey checks a data directory without changing it.
type survey struct {
	fs  env.FS
	dir string
	// id has no Node if IDENTITY could not be read.
	id datadir.Owner
	// rejoins is the reason why the node must rejoin, or "" if it need not.
	rejoins string
	// log, states and table hold the data that could be read. table is nil if the node has no
	// partition table.
	log    *wal.Recovery
	states []machine.GroupReport
	table  *placement.State

	// anything is set if the directory has a log or an engine.
	anything   bool
	violations []verdict.Violation
	undecided  []string
	facts      []string
	notes      []string
	evidence   verdict.Evidence
}

func (s *survey) walDir() string    { return s.fs.PathJoin(s.dir, datadir.WALDir) }
func (s *survey) engineDir() string { return s.fs.PathJoin(s.dir, datadir.EngineDir) }

func (s *survey) cannot(format string, args ...any) {
	s.undecided = append(s.undecided, fmt.Sprintf(format, args...))
}

func (s *survey) run() {
	s.checkIdentity()
	moving := s.checkMark()
	s.checkPeers()
	s.listDamaged()
	if moving {
		s.notes = append(s.notes, "the log and the engine are about to be moved away and were not checked")
		return
	}
	var logRead, engineRead bool
	s.log, logRead = s.checkLog()
	s.noteRejoin(len(s.log.Groups))
	s.states, engineRead = s.checkEngine()
	if logRead && engineRead {
		s.compare(s.log.Groups, s.states)
	}
}

// gone reports a missing log or engine, unless the node never had one.
func (s *survey) gone(oracle, what string) {
	if s.id.Ready() {
		s.damage(oracle, "gone", refuses+" until the files are restored, or the node is started with --rejoin", "%s is missing", what)
	}
}

// checkLog reads the log. read reports whether all of it was readable.
func (s *survey) checkLog() (found *wal.Recovery, read bool) {
	found, err := wal.Verify(s.fs, s.walDir())
	if errors.Is(err, fs.ErrNotExist) {
		err, found.Fresh = nil, true // the directory itself
	}
	var damaged *wal.CorruptError
	var owner *wal.WrongOwnerError
	switch {
	case errors.As(err, &damaged):
		s.anything = true
		s.damage(oracleLog, "damaged", setsAside, "%s at offset %d: %s", damaged.File, damaged.Offset, damaged.Reason)
	case errors.As(err, &owner):
		s.anything = true
		s.damage(oracleLog, "mixed", refuses, "%s was written by node %d of cluster %016x, other segments by node %d of cluster %016x",
			owner.File, owner.Node, owner.Cluster, owner.WantNode, owner.WantCluster)
	case err != nil:
		s.anything = true
		s.cannot("the log: %v", err)
	case found.Fresh:
		s.gone(oracleLog, "the log in "+s.walDir())
	default:
		s.anything = true
		if s.id.Node != 0 && (found.Node != s.id.Node || found.Cluster != s.id.Cluster) {
			s.damage(oracleLog, "foreign", refuses, "%s was written by node %d of cluster %016x, but IDENTITY names node %d of cluster %016x",
				s.walDir(), found.Node, found.Cluster, s.id.Node, s.id.Cluster)
		}
	}
	if found.Fresh {
		return found, false
	}
	s.evidence.Add("log.segments", int64(found.Segments))
	s.evidence.Add("log.frames", found.Frames)
	s.evidence.Add("log.records", found.Records)
	s.evidence.Add("log.bytes", found.Bytes)
	s.evidence.Add("log.torn-bytes", found.TornBytes)
	if found.Segments > 0 { // else not even one header could be read
		torn := "no torn write"
		if found.TornBytes > 0 {
			torn = style.Count(found.TornBytes) + " bytes of a torn write"
		}
		s.facts = append(s.facts, fmt.Sprintf("log %016x: %s, %s records, %s bytes, %s", found.Store,
			plural.Of(found.Segments, "segment"), style.Count(found.Records), style.Count(found.Bytes), torn))
	}
	return found, err == nil
}

// checkEngine reads the files of the engine and, if these are intact, the records of each group.
// read reports whether all of it was readable.
func (s *survey) checkEngine() (reports []machine.GroupReport, read bool) {
	err := storage.VerifyPebble(s.engineDir(), s.fs)
	if errors.Is(err, fs.ErrNotExist) && !errors.Is(err, env.ErrCorrupt) {
		s.gone(oracleEngine, "the storage engine in "+s.engineDir())
		return nil, false
	}
	s.anything = true
	if err == nil {
		reports, err = s.readEngine()
	}
	switch {
	case errors.Is(err, env.ErrCorrupt):
		s.damage(oracleEngine, "damaged", setsAsideWhenRead, "%v", err)
	case err != nil:
		s.cannot("the storage engine: %v", err)
	}
	for i := range reports {
		s.checkReport(&reports[i])
	}
	return reports, err == nil
}

func (s *survey) readEngine() (reports []machine.GroupReport, err error) {
	reader, err := storage.ReadPebble(s.engineDir(), s.fs)
	if err != nil {
		return nil, err
	}
	if version, err := control.VerifyTable(reader); err != nil {
		s.damage(oracleRecords, "table", "the next start gets it from the other nodes", "the partition table in %s: %v", s.engineDir(), err)
	} else if version > 0 {
		s.facts = append(s.facts, fmt.Sprintf("partition table: version %d", version))
		if s.table, err = control.ReadTable(reader); err != nil {
			return nil, errors.Join(err, reader.Close())
		}
	}
	reports, err = machine.Verify(reader)
	return reports, errors.Join(err, reader.Close())
}

// groupName returns the name of a group for messages.
func groupName(g raft.GroupID) string {
	if g == placement.MetaGroup {
		return "metadata group"
	}
	return fmt.Sprintf("partition %d", g)
}

// checkReport records the findings about one group.
func (s *survey) checkReport(r *machine.GroupReport) {
	for _, problem := range r.Problems {
		s.damage(oracleRecords, "damaged", "the node repairs this only if it reads the record; otherwise, "+byHand,
			"%s in %s: %s", groupName(r.Group), s.engineDir(), problem)
	}
	if r.Omitted > 0 {
		s.notes = append(s.notes, fmt.Sprintf("%s has %d more damaged records", groupName(r.Group), r.Omitted))
	}
	s.evidence.Add("engine.groups", 1)
	s.evidence.Add("engine.keys", int64(r.Keys))
	s.evidence.Add("engine.sessions", int64(r.Sessions))
	s.evidence.Add("engine.saved-results", int64(r.SavedResults))
	s.evidence.Add("engine.bytes", int64(r.Bytes))
	s.facts = append(s.facts, fmt.Sprintf("%s: replica %s, state of entry %d (term %d, hash %016x), %s keys, %s sessions, %s bytes",
		groupName(r.Group), replicaName(r.Owner), r.Index, r.Term, r.Hash, style.Count(int64(r.Keys)), style.Count(int64(r.Sessions)), style.Count(int64(r.Bytes))))
	for _, k := range r.Keyspaces {
		s.evidence.Add("engine.keyspaces", 1)
		s.evidence.Add("engine.keyspace-keys", k.Keys)
		s.facts = append(s.facts, fmt.Sprintf("%s: keyspace %s at revision %d, %s, %s",
			groupName(r.Group), k.Name, k.Revision, style.CountOf(uint64(k.Keys), "key"), style.CountOf(uint64(k.Leases), "lease")))
	}
	if r.Staged > 0 {
		s.notes = append(s.notes, fmt.Sprintf("%s has %s pairs of an incomplete Raft snapshot", groupName(r.Group), style.Count(int64(r.Staged))))
	}
}
