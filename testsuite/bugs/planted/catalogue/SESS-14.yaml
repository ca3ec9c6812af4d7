id: SESS-14
title: an ambiguous outcome is reported as certainly not applied
origin: own
source: no system in particular
quick: true
oracles: [linearizability, read-index]
specification:
  class: covered
  rule: Fail/all-rejected
edits:
  - package: kv/client/core
    func: Core.giveUp
    old: 'outcome = Unknown'
    new: 'outcome = Failed'
