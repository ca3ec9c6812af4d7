id: FAIR-09
title: a write that has ended stays in flight for reservations
origin: own
source: "package reserve, RES-2"
quick: true
oracles: [memory]
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: reservations.responded
    old: 'v.End(&q.write)'
    new: ''
