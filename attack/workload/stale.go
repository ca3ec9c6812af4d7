package workload

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/history"
)

// This file tells a read that was stale from a write that was lost. Both look the same at first,
// but they send a maintainer to different code.

// markStale adds a later read that has what a stale read lacked.
func (f *Finding) markStale(later *Entry) {
	f.stale, f.Entries = true, append(f.Entries, *later)
	f.Details = append(f.Details, fmt.Sprintf("The read was stale, and the write was not lost: the later operation %d saw it.", later.ID))
}

// explainRegister decides by what became of the register after the read culprit.
func explainRegister(f *Finding, run *Run, culprit *Entry) {
	var missed *Entry
	for i := range f.Entries {
		if e := &f.Entries[i]; e.AcknowledgedWrite() && e.Return < culprit.Call && (missed == nil || e.Call > missed.Call) {
			missed = e
		}
	}
	if missed == nil || culprit.Op.Kind != driver.Read || missed.Op.Value == culprit.Result.Value {
		return
	}
	var confirming *Entry
	for i := range run.Entries {
		e := &run.Entries[i]
		if e.Op.Key != culprit.Op.Key || e.Outcome != history.OK || e.Return <= culprit.Return {
			continue
		}
		reads := e.Op.Kind == driver.Read
		switch {
		case reads && e.Result.Value == missed.Op.Value, e.Op.Kind == driver.CAS && e.Result.Applied && e.Op.From == missed.Op.Value:
			f.markStale(e)
			return
		case reads && e.Final && e.Result.Value == culprit.Result.Value:
			confirming = e
		}
	}
	if confirming == nil {
		f.Details = append(f.Details, "The register was overwritten before another read could show whether the read was stale or the write was lost.")
		return
	}
	f.Entries = append(f.Entries, *confirming)
	f.Details = append(f.Details, fmt.Sprintf("The write of operation %d was lost: no later read saw it, not even a final one.", missed.ID))
}

// explainStaleSet decides by the final reads of the finding's set.
func explainStaleSet(f *Finding, finals []*Entry) {
	for _, read := range f.Entries {
		for _, insert := range f.Entries {
			missed := insert.Op.Kind == driver.Insert && read.Op.Kind == driver.Members && !slices.Contains(read.Result.Values, insert.Op.Value)
			at := slices.IndexFunc(finals, func(e *Entry) bool { return e.Call > read.Return && slices.Contains(e.Result.Values, insert.Op.Value) })
			if missed && at >= 0 {
				f.markStale(finals[at])
				return
			}
		}
	}
}
