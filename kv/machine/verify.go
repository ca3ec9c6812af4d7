package machine

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/raft"
)

// GroupReport is what Verify found in one group.
type GroupReport struct {
	Group raft.GroupID
	// Owner is 0 if the state has no owner, because an early version of the program wrote it.
	Owner raft.ReplicaID
	// Index, Term and Hash are the position of the current state.
	Index, Term, Hash uint64
	// LogTime is the highest timestamp of any applied command, in nanoseconds since the Unix epoch.
	LogTime int64
	// Installed is the mark of the last Raft snapshot that was installed, or zero if there was
	// none.
	Installed raft.Mark
	// Keys, Sessions and SavedResults count the records of the current state. Bytes is the total
	// size of the keys and values of all its records.
	Keys, Sessions, SavedResults, Bytes uint64
	// Keyspaces describes the keyspaces, whose keys are not among Keys. It is empty if there are
	// problems.
	Keyspaces []KeyspaceReport
	// Staged counts the pairs of a Raft snapshot that has not been installed.
	Staged uint64
	// Problems lists the first MaxProblems problems, and Omitted counts the rest.
	Problems []string
	Omitted  int
}

// KeyspaceReport describes a keyspace that Verify found.
type KeyspaceReport struct {
	Name                   string
	Revision, Keys, Leases int64
}

// MaxProblems bounds GroupReport.Problems.
const MaxProblems = 20

func (g *GroupReport) problem(format string, args ...any) {
	if len(g.Problems) == MaxProblems {
		g.Omitted++
		return
	}
	g.Problems = append(g.Problems, fmt.Sprintf(format, args...))
}

// Verify checks every record of every group in the engine, and returns one report for each group in
// ascending order. It changes nothing. If reading the engine fails, it returns the error together
// with the reports so far. It skips the records before group 1, which belong to the node.
func Verify(engine env.Reader) ([]GroupReport, error) {
	var out []GroupReport
	end := binary.BigEndian.AppendUint64(nil, math.MaxUint64)
	for lo, _ := Span(1); ; {
		var first []byte
		err := engine.Scan(lo, end, func(key, _ []byte) bool {
			first = slices.Clone(key)
			return false
		})
		if err != nil {
			return out, fmt.Errorf("machine: look for partitions: %w", err)
		}
		if first == nil {
			return out, nil
		}
		padded := append(slices.Clone(first), make([]byte, prefixLen)...)
		v := verifier{engine: engine, keys: layout{group: raft.GroupID(binary.BigEndian.Uint64(padded))}}
		if len(first) < prefixLen {
			v.problem("key % x is too short", first)
		}
		err = v.run()
		out = append(out, v.GroupReport)
		if err != nil {
			return out, fmt.Errorf("machine: partition %d: %w", v.keys.group, err)
		}
		_, lo = Span(v.keys.group)
	}
}

// verifier checks one group.
type verifier struct {
	GroupReport
	engine   env.Reader
	keys     layout // the current image
	stage    *stageRecord
	versions versionState
	// separate lists the separate results that the sessions refer to, and whether each has been
	// found.
	separate map[savedID]bool
}

type savedID struct{ session, seq, piece uint64 }

func (v *verifier) run() error {
	v.Group = v.keys.group
	if v.Group == 0 {
		v.problem("partition 0 is invalid")
	}
	if err := v.readOutside(); err != nil {
		return err
	}
	if err := v.readPosition(); err != nil {
		return err
	}
	v.separate = map[savedID]bool{}
	current, spare := v.keys, v.keys.other()
	var staged tally
	var scratch []byte
	lo, hi := Span(v.Group)
	err := v.engine.Scan(lo, hi, func(key, value []byte) bool {
		if len(key) <= prefixLen {
			v.problem("key % x is too short", key)
			return true
		}
		switch kind := key[prefixLen]; {
		case kind == kindOwner || kind == kindStage:
			if len(key) != kindLen {
				v.problem("key % x is too long", key)
			}
		case kind == kindJournal:
			if err := checkJournalRecord(key[kindLen:], value); err != nil {
				v.problem("%v", err)
			}
		case kind^current.image < imageEnd:
			v.checkCurrent(record{kind: kind ^ current.image, rest: key[kindLen:], value: value})
		case kind^spare.image < imageEnd:
			imageKey := slices.Clone(key[prefixLen:])
			imageKey[0] &^= imageBit
			scratch = staged.add(scratch, imageKey, value)
		default:
			v.problem("key % x has an unknown kind", key)
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("read the records: %w", err)
	}
	v.conclude(staged)
	if len(v.Problems) > 0 {
		return nil
	}
	keyspaces, err := keyspace.Open(v.engine, v.keys.key(nil, kindKeyspace))
	if err != nil {
		return fmt.Errorf("read the keyspaces: %w", err)
	}
	for _, k := range keyspaces.Summaries() {
		v.Keyspaces = append(v.Keyspaces, KeyspaceReport{Name: k.Name, Revision: k.Revision, Keys: k.Keys, Leases: k.Leases})
	}
	return nil
}

// readOutside reads the records outside the images.
func (v *verifier) readOutside() error {
	b, found, err := v.engine.Get(v.keys.outside(kindOwner))
	if err != nil {
		return fmt.Errorf("read the owner: %w", err)
	}
	if found {
		o, err := decodeOwnerRecord(b)
		if err != nil {
			v.problem("the record of the owner is damaged: %v", err)
		}
		v.Owner, v.Installed, v.keys.image = o.owner, o.installed, o.image&imageBit
	}
	b, found, err = v.engine.Get(v.keys.outside(kindStage))
	if err != nil {
		return fmt.Errorf("read the progress of the staged snapshot: %w", err)
	}
	if found {
		p, err := decodeStageRecord(b)
		if err != nil {
			v.problem("the record of the staged snapshot is damaged: %v", err)
		}
		v.stage = &p
	}
	return nil
}

// readPosition reads the position that all other records are checked against.
func (v *verifier) readPosition() error {
	b, found, err := v.engine.Get(v.keys.key(nil, kindMeta))
	if err != nil {
		return fmt.Errorf("read the applied index: %w", err)
	}
	_, format, err := v.engine.Get(v.keys.key(nil, kindFormat))
	if err != nil {
		return fmt.Errorf("read the format version: %w", err)
	}
	if found != format {
		v.problem("either the format version or the applied index is missing")
	}
	v.versions, _ = readVersionState(v.engine, v.keys) // checkCurrent reports any damage
	if at, err := decodeMeta(b); found && err == nil {
		v.Index, v.Term, v.Hash, v.LogTime = at.index, at.term, at.hash, at.logTime
	}
	if v.Index < v.Installed.Index {
		v.problem("the state is at entry %d, but a snapshot of entry %d was installed", v.Index, v.Installed.Index)
	}
	return nil
}

func (v *verifier) checkCurrent(r record) {
	v.Bytes += uint64(kindLen + len(r.rest) + len(r.value))
	switch r.kind {
	case kindSession:
		v.Sessions++
	case kindSaved:
		if !r.isPiece() || r.rest[16] == 0 {
			v.SavedResults++
		}
	case kindData:
		v.Keys++
	}
	if err := r.check(v.Index, &v.versions); err != nil {
		v.problem("%v", err)
		return
	}
	switch r.kind {
	case kindSession: // all sessions sort before the separate results
		id := binary.BigEndian.Uint64(r.rest)
		s, _ := decodeSession(id, r.value)
		for i := range s.saved {
			if !s.saved[i].separate {
				v.SavedResults++
				continue
			}
			for piece := range max(1, s.saved[i].pieces()) {
				v.separate[savedID{id, s.saved[i].seq, uint64(piece)}] = false
			}
		}
	case kindSaved:
		id := savedID{session: binary.BigEndian.Uint64(r.rest), seq: binary.BigEndian.Uint64(r.rest[8:])}
		if r.isPiece() {
			id.piece = uint64(r.rest[16])
		}
		if _, known := v.separate[id]; !known {
			v.problem("the saved result of request %d of session %d belongs to no session", id.seq, id.session)
		}
		v.separate[id] = true
	}
}

// conclude runs the checks that require all records to have been read.
func (v *verifier) conclude(staged tally) {
	ids := slices.SortedFunc(maps.Keys(v.separate), func(a, b savedID) int {
		return slices.Compare([]uint64{a.session, a.seq, a.piece}, []uint64{b.session, b.seq, b.piece})
	})
	for _, id := range ids {
		if !v.separate[id] {
			v.problem("the saved result of request %d of session %d is missing", id.seq, id.session)
		}
	}
	v.Staged = staged.pairs
	var want tally
	if v.stage != nil {
		want = v.stage.tally
		if v.stage.image != v.keys.other().image {
			v.problem("the snapshot is staged in the current image")
		}
	}
	if staged != want {
		v.problem("%d pairs with sum %#x are staged instead of %d with sum %#x",
			staged.pairs, staged.sum, want.pairs, want.sum)
	}
}
