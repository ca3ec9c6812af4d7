id: OVERLOAD-06
title: requests do not carry their remaining time
origin: own
source: "package core, CORE-43"
oracles: [liveness/load]
plan: OVERLOAD-05
load: true
seeds: 70
edits:
  - package: kv/client/core
    func: Core.send
    old: 'flow.TimeoutMs(o.giveUpAt().Sub(arrival))'
    new: 'flow.TimeoutMs(1<<60 - arrival.Sub(now))'
