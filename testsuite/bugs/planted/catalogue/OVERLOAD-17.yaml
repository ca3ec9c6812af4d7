id: OVERLOAD-17
title: a client fills a slow connection with writes
origin: own
source: "package core, CORE-43"
oracles: [liveness/load]
load: true
seeds: 300
edits:
  - package: kv/client/core
    func: linkWindow.add
    old: 'headerBytes + o.smallBytes'
    new: 'headerBytes'
