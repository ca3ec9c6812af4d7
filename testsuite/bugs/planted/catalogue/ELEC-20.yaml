id: ELEC-20
title: a leader without a quorum stays leader, and prevents elections among the nodes it reaches
origin: external
source: "databendlabs/openraft#2080 (+ test #2078/#2079); class described by NEAT"
oracles: [leadership/without-quorum, liveness]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.tickLeader
    old: 'if r.cfg.CheckQuorum && r.now >= r.leading.quorum && !r.quorumAlive() {'
    new: 'if r.cfg.CheckQuorum && r.now >= r.leading.quorum && !r.quorumAlive() && r.now < 0 {'
  - package: raft
    func: Raft.Deadline
    old: |
      if r.cfg.CheckQuorum {
      	deadline = min(deadline, r.leading.quorum)
      }
    new: ''
