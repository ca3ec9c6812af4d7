id: VIEW-04
title: a client confirms the state of a partition before all partitions have kept theirs
origin: own
source: "CORE-20: there must be a moment between the last state and the first confirmation"
sharded: true
quick: true
oracles: [snapshot/no-moment]
edits:
  - package: kv/client/core
    func: Taker.Answered
    old: 'p.taken, p.Index, p.Newest = true, resp.Index, resp.Newest'
    new: |
      p.taken, p.Index, p.Newest = true, resp.Index, resp.Newest
      t.call(p, kvpb.RequestKind_SNAPSHOT_CONFIRM)
  - package: kv/client/core
    func: Taker.Answered
    old: 'case t.phase == confirmStates && code != kvpb.Code_OK:'
    new: 'case t.phase == takeStates && code != kvpb.Code_OK:'
  - package: kv/client/core
    func: Taker.advance
    old: |
      t.phase = confirmStates
      for _, p := range t.parts {
      	t.call(p, kvpb.RequestKind_SNAPSHOT_CONFIRM)
      }
    new: 't.phase = snapshotDone'
