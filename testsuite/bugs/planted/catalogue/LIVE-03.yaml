id: LIVE-03
title: pipelined replication stays wedged after an append or its response was lost
origin: external
source: hashicorp/raft#612
oracles: [liveness]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.onHeartbeatResp
    old: 'r.probe(p)'
    new: '_ = p'
