id: MEMB-15
title: a removed replica is not notified, and requests votes forever
origin: external
source: "logcabin 4f74c25 (#56); hashicorp/raft 99125f5"
oracles: [liveness/not-repaired, liveness/operations-without-end]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.checkTerm
    old: |
      if r.notifyRemoved(m) {
      	return false
      }
    new: ''
