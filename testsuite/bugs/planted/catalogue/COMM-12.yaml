id: COMM-12
title: the applied index is saved ahead of the state it describes
origin: external
source: "etcd v3.5 post-mortem, etcd-io/etcd#13766, PR#12855"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: Apply/first-execution
edits:
  - package: kv/machine
    func: store.commit
    old: |
      s.batch.Set(s.keyBuf, s.valBuf)
      err := s.applyBatch()
    new: |
      ahead := s.engine.NewBatch()
      ahead.Set(s.keyBuf, s.valBuf)
      err := s.engine.Apply(ahead)
      if err == nil {
      	err = s.applyBatch()
      }
