id: OVERLOAD-05
title: only expired requests are shed, so the others finish too late
origin: own
source: "package flow, FLOW-2"
oracles: [liveness/load]
load: true
seeds: 70
edits:
  - package: kv/flow
    func: Shedder.Sheds
    old: 'now >= s.until ||'
    new: 'true ||'
