id: OVERLOAD-07
title: a client resends every request whose response is late
origin: own
source: "package core, CORE-42"
oracles: [liveness/load]
load: true
sharded: true
seeds: 200
edits:
  - package: kv/client/core
    func: Core.timedOut
    old: '!c.mayResend(now, o, silent)'
    new: 'false'
