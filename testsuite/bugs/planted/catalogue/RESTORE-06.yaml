# If a deposed leader with a long uncommitted tail survives, recovery continues from it.
# Acknowledged writes that another survivor has are lost, even in a partition that the plan calls
# complete.
id: RESTORE-06
title: recovery prefers the longest log to the log with the newest term
origin: external
source: "cockroachdb/cockroach#73662 (recovery does not pick the most up-to-date replica)"
directed:
  package: ./kv/recovery
  run: TestNewestLogIsChosen
edits:
  - package: kv/recovery
    func: decision.choose
    old: 'cmp.Compare(r.Term, best.Term), cmp.Compare(r.Index, best.Index)'
    new: 'cmp.Compare(r.Index, best.Index), cmp.Compare(r.Term, best.Term)'
