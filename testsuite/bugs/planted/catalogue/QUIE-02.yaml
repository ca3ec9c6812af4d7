id: QUIE-02
title: a follower quiesces with its leader, although it lacks entries
origin: own
source: no system in particular
sharded: true
quick: true
oracles: [core-invariant/RAFT-17, liveness]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.quiesceFollower
    old: '|| r.log.last != m.LogIndex || r.log.lastTerm() != m.LogTerm || r.commit != m.Commit || !r.settled() {'
    new: '{'
