id: DISK-16
title: a log that lost its newest segment is accepted as a shorter one
origin: own
source: Holdfast, found in real use
seeds: 10000
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: Restart/keeps-term
edits:
  - package: kv/wal
    func: replay.run
    old: |
      if err := r.checkNewest(); err != nil {
      	return err
      }
    new: ''
