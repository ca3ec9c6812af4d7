id: OVERLOAD-37
title: a queue sheds nothing while its requests all finish too late, because none expires in it
origin: own
source: "package flow, FLOW-2"
oracles: [liveness/load]
load: true
seeds: 3000
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: queueGuard.observe
    old: 'now >= deadline'
    new: 'false'
