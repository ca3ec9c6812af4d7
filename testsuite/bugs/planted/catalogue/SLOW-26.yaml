id: SLOW-26
title: a fast node does not wait for the election of its slow successor
origin: own
source: "Holdfast e9417378; RAFT-22"
oracles: [liveness/load]
load: true
seeds: 600
edits:
  - package: kv/health
    func: Monitor.QuorumWriteLatency
    old: 'm.QuorumSyncTime(voters)'
    new: '0'
