id: FAIR-07
title: the parts of a multi-get lose their reservation
origin: own
source: "package core, CORE-40"
oracles: [starvation]
edits:
  - package: kv/client/core
    func: splitter.startPart
    old: 'spec.Reservation = parent.spec.Reservation'
    new: ''
