id: OVERLOAD-24
title: a large probe is sent again after every heartbeat
origin: own
source: "Holdfast c365d486; PROG-7"
oracles: [liveness/load]
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: raft/progress
    func: Progress.OmitEntries
    old: 'p.largeProbe'
    new: 'false'
