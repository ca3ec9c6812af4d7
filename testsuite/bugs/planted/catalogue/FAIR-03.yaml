id: FAIR-03
title: writes ignore reservations
origin: own
source: "package reserve, RES-1"
oracles: [starvation]
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: reservations.admit
    old: 'if v.Admit(w) {'
    new: 'if v.Admit(w) || true {'
