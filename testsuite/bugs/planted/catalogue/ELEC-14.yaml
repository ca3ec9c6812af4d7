id: ELEC-14
title: messages of lower terms get no response, and a rejection does not raise the term
origin: external
source: "etcd-io/etcd#8501; databendlabs/openraft#1796, PR#1800; canonical/raft#279, PR#280"
seeds: 20000
oracles: [liveness]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.checkTerm
    old: 'r.rejectOldTerm(m)'
    new: ''
  - package: raft
    func: Raft.checkTerm
    old: |
      if m.Reject && m.Term > r.term {
      	r.becomeFollower(m.Term)
      }
    new: ''
