id: LOCK-07
title: a guard reads the place of the client, and requires nothing
origin: own
source: "locks without fencing: a client that was paused writes after it lost the lock"
quick: true
oracles: [locks/unguarded-write, serializability]
edits:
  - package: kv/client/core
    func: fillOp
    old: 'p.Kind, p.Cond, p.CondVersion = kvpb.OpKind_GET, kvpb.Condition_VERSION_IS, expectVersion'
    new: 'p.Kind = kvpb.OpKind_GET'
