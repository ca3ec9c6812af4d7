id: QUIE-03
title: a leader keeps its read lease while it is quiescent
origin: own
source: no system in particular
sharded: true
quick: true
oracles: [core-invariant/RAFT-18]
specification:
  class: outside
  reason: The specification has no time, so it notices an invalid lease only if a read uses it after the next election.
edits:
  - package: raft
    func: Raft.quiesceLeader
    old: 'r.leading.starts = roundStarts{}'
    new: ''
