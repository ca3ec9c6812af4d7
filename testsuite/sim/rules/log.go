package rules

import (
	"bytes"
	"slices"

	"github.com/holdfastdb/holdfast/raft"
)

// Log is a model of a replica's log. It has the terms of the entries and the configurations, but no
// commands.
type Log struct {
	// The log has the entries in (Base, Last]. BaseTerm is the term at Base.
	Base, BaseTerm, Last uint64
	runs                 []raft.TermRun
	// configs are ascending. The first is in effect at Base, and has no data if it is not known.
	configs []raft.ConfigEntry
}

// NewLog returns the model of a recovered log.
func NewLog(s *raft.Restored) Log {
	l := Log{Base: s.SnapIndex, BaseTerm: s.SnapTerm, Last: s.LastIndex, runs: slices.Clone(s.Runs)}
	l.addConfig(s.SnapIndex, s.SnapConfig)
	for _, c := range s.Configs {
		l.addConfig(c.Index, c.Data)
	}
	return l
}

func (l *Log) addConfig(index uint64, data []byte) {
	l.configs = append(l.configs, raft.ConfigEntry{Index: index, Data: bytes.Clone(data)})
}

// TermAt returns the term at an index from Base to Last.
func (l *Log) TermAt(index uint64) (term uint64, ok bool) {
	if index < l.Base || index > l.Last {
		return 0, false
	}
	for i := len(l.runs) - 1; i >= 0 && index > l.Base; i-- {
		if l.runs[i].First <= index {
			return l.runs[i].Term, true
		}
	}
	return l.BaseTerm, true
}

// LastTerm returns the term at Last.
func (l *Log) LastTerm() uint64 {
	term, _ := l.TermAt(l.Last)
	return term
}

// Has reports whether the log has the entry with this index and term, or starts just after it.
func (l *Log) Has(index, term uint64) bool {
	t, ok := l.TermAt(index)
	return ok && t == term
}

// ConfigAt returns the encoded configuration in effect at an index, or nil if it is not known.
func (l *Log) ConfigAt(index uint64) []byte {
	for i := len(l.configs) - 1; i >= 0 && index <= l.Last; i-- {
		if l.configs[i].Index <= index {
			return l.configs[i].Data
		}
	}
	return nil
}

// Append replaces all entries from the index of the first given entry on. It skips entries that the
// start of the log covers.
func (l *Log) Append(entries []raft.Entry) {
	for len(entries) > 0 && entries[0].Index <= l.Base {
		entries = entries[1:]
	}
	if len(entries) == 0 {
		return
	}
	if from := entries[0].Index; from <= l.Last {
		l.runs = slices.DeleteFunc(l.runs, func(r raft.TermRun) bool { return r.First >= from })
		l.configs = slices.DeleteFunc(l.configs, func(c raft.ConfigEntry) bool { return c.Index >= from })
	}
	for i := range entries {
		e := &entries[i]
		if n := len(l.runs); n == 0 || l.runs[n-1].Term != e.Term {
			l.runs = append(l.runs, raft.TermRun{First: e.Index, Term: e.Term})
		}
		if e.Kind == raft.EntryConfig {
			l.addConfig(e.Index, e.Data)
		}
		l.Last = e.Index
	}
}

// StartAfter moves the start of the log to a mark, unless it starts later already. The entries
// after the mark stay only if the log has the entry at the mark (§7).
func (l *Log) StartAfter(m raft.Mark) {
	if m.Index == 0 || m.Index < l.Base {
		return
	}
	if !l.Has(m.Index, m.Term) {
		l.Last, l.runs, l.configs = m.Index, nil, nil
	}
	base := raft.ConfigEntry{Index: m.Index, Data: bytes.Clone(m.Config)}
	if base.Data == nil {
		base.Data = l.ConfigAt(m.Index)
	}
	l.configs = slices.DeleteFunc(l.configs, func(c raft.ConfigEntry) bool { return c.Index <= m.Index })
	l.configs = slices.Insert(l.configs, 0, base)
	for len(l.runs) > 1 && l.runs[1].First <= m.Index {
		l.runs = l.runs[1:]
	}
	l.Base, l.BaseTerm = m.Index, m.Term
}

// Write applies a record as a disk does: first its mark, then its entries.
func (l *Log) Write(p *raft.Persist) {
	l.StartAfter(p.Mark)
	l.Append(p.Entries)
}
