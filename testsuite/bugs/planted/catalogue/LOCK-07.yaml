id: LOCK-07
title: a guard reads the client's lock key, but has no condition
origin: own
source: "locks without fencing: a client that was paused writes after it lost the lock"
quick: true
oracles: [locks/unguarded-write, serializability]
edits:
  - package: kv/client/core
    func: fillOp
    old: 'p.Cond, p.CondVersion = kvpb.Condition_VERSION_IS, expectVersion'
    new: |
      if kind != RequireVersion {
      	p.Cond, p.CondVersion = kvpb.Condition_VERSION_IS, expectVersion
      }
