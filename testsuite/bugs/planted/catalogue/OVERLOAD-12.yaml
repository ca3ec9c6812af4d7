id: OVERLOAD-12
title: every call that needs several nodes loses one of its parts
origin: own
source: "package core, CORE-44"
oracles: [liveness/load/goodput]
load: true
sharded: true
seeds: 250
edits:
  - package: kv/client/core
    func: fanOutLimit.admit
    old: 'now < l.until &&'
    new: 'false &&'
