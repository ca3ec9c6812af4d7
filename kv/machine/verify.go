package machine

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// GroupReport is what Verify found in one group.
type GroupReport struct {
	Group raft.GroupID
	// Owner is 0 if the state has none (written by early versions).
	Owner raft.ReplicaID
	// Index, Term and Hash are the position of the current state.
	Index, Term, Hash uint64
	// LogTime is the highest time of an applied command, in nanoseconds since the Unix epoch.
	LogTime int64
	// Installed is the mark of the newest installed snapshot, zero without one.
	Installed raft.Mark
	// Keys, Sessions and SavedResults count records of the current state; Bytes is the size of all
	// its records, keys and values.
	Keys, Sessions, SavedResults, Bytes uint64
	// Staged counts the pairs of an incomplete snapshot.
	Staged uint64
	// Problems lists what is wrong, at most MaxProblems; Omitted counts the others.
	Problems []string
	Omitted  int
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

// Verify reads every record of every group in the engine, in order of the groups, and reports what
// is wrong. It changes nothing. An error means that the engine could not be read further; the
// reports so far are returned too. Records before group 1 are the node's own.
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
	engine  env.Reader
	keys    layout // of the image in force
	stage   *progress
	restore restore
	// apart has the saved results that sessions expect under keys of their own, and whether these
	// were seen.
	apart map[savedID]bool
}

type savedID struct{ session, seq, piece uint64 }

func (v *verifier) run() error {
	v.Group = v.keys.group
	if v.Group == 0 {
		v.problem("partition 0 is invalid")
	}
	if err := v.readOwn(); err != nil {
		return err
	}
	if err := v.readPosition(); err != nil {
		return err
	}
	v.apart = map[savedID]bool{}
	live, spare := v.keys, v.keys.other()
	var staged tally
	var scratch []byte
	lo, hi := Span(v.Group)
	err := v.engine.Scan(lo, hi, func(key, value []byte) bool {
		if len(key) <= prefixLen {
			v.problem("key % x is too short", key)
			return true
		}
		switch kind := key[prefixLen]; {
		case kind == kindLive || kind == kindStage:
			if len(key) != prefixLen+1 {
				v.problem("key % x is too long", key)
			}
		case kind^live.image < imageEnd:
			v.checkLive(record{kind: kind ^ live.image, rest: key[prefixLen+1:], value: value})
		case kind^spare.image < imageEnd:
			inside := slices.Clone(key[prefixLen:])
			inside[0] &^= imageBit
			scratch = staged.add(scratch, inside, value)
		default:
			v.problem("key % x has an unknown kind", key)
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("read the records: %w", err)
	}
	v.conclude(staged)
	return nil
}

// readOwn reads the records outside the images.
func (v *verifier) readOwn() error {
	b, found, err := v.engine.Get(v.keys.own(kindLive))
	if err != nil {
		return fmt.Errorf("read the owner: %w", err)
	}
	if found {
		is, err := decodeLive(b)
		if err != nil {
			v.problem("the record of the owner is damaged: %v", err)
		}
		v.Owner, v.Installed, v.keys.image = is.owner, is.installed, is.image&imageBit
	}
	b, found, err = v.engine.Get(v.keys.own(kindStage))
	if err != nil {
		return fmt.Errorf("read the progress of the staged snapshot: %w", err)
	}
	if found {
		p, err := decodeProgress(b)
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
		v.problem("either format version or applied index is missing")
	}
	v.restore, _ = readRestore(v.engine, v.keys) // reported with the other records
	if at, err := decodeMeta(b); found && err == nil {
		v.Index, v.Term, v.Hash, v.LogTime = at.index, at.term, at.hash, at.logTime
	}
	if v.Index < v.Installed.Index {
		v.problem("the state is that of entry %d, but a snapshot of entry %d was installed", v.Index, v.Installed.Index)
	}
	return nil
}

func (v *verifier) checkLive(r record) {
	v.Bytes += uint64(prefixLen + 1 + len(r.rest) + len(r.value))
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
	if err := r.check(v.Index, &v.restore); err != nil {
		v.problem("%v", err)
		return
	}
	switch r.kind {
	case kindSession: // all come before the saved results
		id := binary.BigEndian.Uint64(r.rest)
		s, _ := decodeSession(id, r.value)
		for i := range s.saved {
			if !s.saved[i].separate {
				v.SavedResults++
				continue
			}
			for piece := range max(1, s.saved[i].pieces()) {
				v.apart[savedID{id, s.saved[i].seq, uint64(piece)}] = false
			}
		}
	case kindSaved:
		id := savedID{session: binary.BigEndian.Uint64(r.rest), seq: binary.BigEndian.Uint64(r.rest[8:])}
		if r.isPiece() {
			id.piece = uint64(r.rest[16])
		}
		if _, known := v.apart[id]; !known {
			v.problem("the saved result of request %d of session %d belongs to no session", id.seq, id.session)
		}
		v.apart[id] = true
	}
}

// conclude checks what depends on all records.
func (v *verifier) conclude(staged tally) {
	ids := slices.SortedFunc(maps.Keys(v.apart), func(a, b savedID) int {
		return slices.Compare([]uint64{a.session, a.seq, a.piece}, []uint64{b.session, b.seq, b.piece})
	})
	for _, id := range ids {
		if !v.apart[id] {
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
