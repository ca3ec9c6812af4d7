id: OVERLOAD-22
title: requests are started although they take longer than the time that they have left
origin: own
source: "package flow, FLOW-2"
oracles: [liveness/load]
load: true
seeds: 70
edits:
  - package: kv/flow
    func: Shedder.Sheds
    old: 'timeout-2*latency'
    new: 'timeout'
