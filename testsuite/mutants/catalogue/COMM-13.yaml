id: COMM-13
title: the state is saved ahead of the applied index, so entries are applied twice after a crash
origin: external
source: "etcd-io/etcd#13514; hashicorp/raft#142; shaj13/raft#27"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
edits:
  - package: kv/machine
    func: Machine.commit
    old: |
      m.batch.Set(m.keyBuf, m.valBuf)
      err := m.engine.Apply(m.batch)
    new: |
      behind := m.engine.NewBatch()
      behind.Set(m.keyBuf, m.valBuf)
      err := m.engine.Apply(m.batch)
      if err == nil {
      	err = m.engine.Apply(behind)
      }
