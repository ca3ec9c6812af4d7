id: OVERLOAD-36
title: each late response lets a client use the time for which its connection was idle
origin: own
source: "package core, CORE-43"
oracles: [liveness/load]
load: true
seeds: 3000
edits:
  - package: kv/client/core
    func: linkWindow.measure
    old: 'w.resumed.total >= w.carried.total'
    new: 'false'
