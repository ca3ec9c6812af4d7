id: OVERLOAD-27
title: a client fills a slow connection with the responses to its reads
origin: own
source: "package core, CORE-43"
oracles: [liveness/load]
load: true
seeds: 600
edits:
  - package: kv/client/core
    func: linkWindow.add
    old: 'size += w.readBytes'
    new: ''
