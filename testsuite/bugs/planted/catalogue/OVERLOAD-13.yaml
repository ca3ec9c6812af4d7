id: OVERLOAD-13
title: resent reads are not marked, so a busy node executes each copy
origin: own
source: "package core, CORE-43"
oracles: [liveness/load]
load: true
sharded: true
seeds: 200
edits:
  - package: kv/client/core
    func: Core.send
    old: 'req.Resent = o.read'
    new: 'req.Resent = false'
