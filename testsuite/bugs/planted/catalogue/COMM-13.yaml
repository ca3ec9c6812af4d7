id: COMM-13
title: the state is saved ahead of the applied index, so entries are applied twice after a crash
origin: external
source: "etcd-io/etcd#13514; hashicorp/raft#142; shaj13/raft#27"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: Apply/saved-result
edits:
  - package: kv/machine
    func: store.commit
    old: |
      s.batch.Set(s.keyBuf, s.valBuf)
      err := s.applyBatch()
    new: |
      late := s.engine.NewBatch()
      late.Set(s.keyBuf, s.valBuf)
      err := s.applyBatch()
      if err == nil {
      	err = s.engine.Apply(late)
      }
