id: SLOW-16
title: a fast leader takes the latency of its slow followers for load
origin: own
source: "package health, FLOW-3"
oracles: [liveness/load]
load: true
seeds: 900
edits:
  - package: kv/health
    func: Monitor.QuorumSyncTime
    old: 'm.now >= m.heardUntil'
    new: 'true'
