id: SLOW-09
title: a node never measures its links
origin: own
source: "package health, HEALTH-2"
oracles: [liveness/load]
load: true
sharded: true
seeds: 600
edits:
  - package: kv/health
    func: Monitor.SuspectLinks
    old: 'm.probeFor(freshFor)'
    new: 'm.probeFor(0)'
