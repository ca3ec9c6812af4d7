id: COMM-12
title: the applied index is saved ahead of the state it describes
origin: external
source: "etcd v3.5 post-mortem, etcd-io/etcd#13766, PR#12855"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
edits:
  - package: kv/machine
    func: Machine.commit
    old: |
      m.batch.Set(m.keyBuf, m.valBuf)
      err := m.engine.Apply(m.batch)
    new: |
      ahead := m.engine.NewBatch()
      ahead.Set(m.keyBuf, m.valBuf)
      err := m.engine.Apply(ahead)
      if err == nil {
      	err = m.engine.Apply(m.batch)
      }
