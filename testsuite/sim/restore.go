package sim

import (
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/netsim"
)

// Sound reports whether all checks of a run were made, and none of them found a violation.
func Sound(v *verdict.Verdict) bool { return v.Outcome == verdict.Pass || v.Outcome == verdict.Vacuous }

// WithRestored combines the verdict of a sound run with the verdict of the cluster that its backup
// was restored into. The second run may be inconclusive, since the first one has the faults of the
// seed.
func WithRestored(first, restored *verdict.Verdict) verdict.Verdict {
	v := *restored
	if Sound(restored) {
		v.Outcome, v.Reasons = first.Outcome, first.Reasons
	}
	v.Evidence = happened(&restored.Evidence)
	v.Evidence.Merge(&first.Evidence)
	return v
}

// then combines the results of both runs. The history and the events come from the second run.
func (r *Result) then(again *Result) *Result {
	again.Restored = again.Plan
	again.Plan = r.Plan
	again.TraceHash = netsim.Derive(r.TraceHash, "restored", again.TraceHash)
	again.Virtual += r.Virtual
	again.Events += r.Events
	if Sound(&again.Verdict) {
		again.Undecided, again.Requirements = r.Undecided, r.Requirements
	}
	again.Verdict = WithRestored(&r.Verdict, &again.Verdict)
	again.Verdict.Evidence.Add("backups restored", 1)
	return again
}

// happened returns the positive counters of a restored cluster. A counter at 0 tells a hunt that
// its seeds should have raised it. But that cluster may be sharded when the hunt's are not, or the
// reverse, and then only a handful of runs have its kinds of faults and its specification steps.
func happened(e *verdict.Evidence) (out verdict.Evidence) {
	for _, c := range e.Counters() {
		if c.Count > 0 {
			out.Add(c.Name, c.Count)
		}
	}
	return out
}

// export returns the input of the second cluster, which is a backup, or nil.
func (r *runner) export() any {
	if len(r.violations) > 0 {
		return nil
	}
	return r.clients.Export()
}
