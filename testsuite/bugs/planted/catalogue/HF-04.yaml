id: HF-04
title: voters reject the target of a leadership transfer while they hear from their leader
origin: own
source: Holdfast, found by mutating the code; dissertation §3.10
quick: true
oracles: [liveness/no-handover]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.checkTerm
    old: '&& !m.Transfer && r.leaderActive()'
    new: '&& r.leaderActive()'
