id: COMM-11
title: writes that were appended when leadership was lost are reported as certainly not applied
origin: external
source: Jepsen Redis-Raft 1b3fbf6
oracles: [linearizability, read-index]
specification:
  class: covered
  rule: Reject/no-entry-in-doubt
edits:
  - package: kv/replica
    func: Replica.abandonAppended
    old: 'r.appended.pop().writer.WriteDropped(Unknown)'
    new: 'r.appended.pop().writer.WriteDropped(NotLeader)'
