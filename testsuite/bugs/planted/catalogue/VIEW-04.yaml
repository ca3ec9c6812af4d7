id: VIEW-04
title: a client confirms a partition's snapshot before all partitions have taken theirs
origin: own
source: "CORE-20: there must be a point in time between the last take and the first confirmation"
sharded: true
oracles: [snapshot/no-moment]
edits:
  - package: kv/client/core
    func: SnapshotCoordinator.Answered
    old: 'p.taken, p.Index, p.Newest = true, resp.Index, resp.Newest'
    new: |
      p.taken, p.Index, p.Newest = true, resp.Index, resp.Newest
      s.call(p, kvpb.RequestKind_SNAPSHOT_CONFIRM)
  - package: kv/client/core
    func: SnapshotCoordinator.Answered
    old: 'case s.phase == confirmStates && code != kvpb.Code_OK:'
    new: 'case s.phase == takeStates && code != kvpb.Code_OK:'
  - package: kv/client/core
    func: SnapshotCoordinator.advance
    old: |
      s.phase = confirmStates
      for _, p := range s.parts {
      	s.call(p, kvpb.RequestKind_SNAPSHOT_CONFIRM)
      }
    new: 's.phase = snapshotDone'
