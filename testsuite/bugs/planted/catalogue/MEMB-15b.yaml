id: MEMB-15b
title: a replica is removed because of an uncommitted configuration
origin: external
source: "logcabin 4f74c25 (#56); hashicorp/raft 99125f5"
oracles: [configuration/excluded-member, liveness]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.excludes
    old: 'r.configAt(r.commit)'
    new: 'r.latest()'
