# Another client gets the lock while the first one still relies on it.
id: SERVICE-05
title: a repeated call of Lock that is canceled releases the lock
origin: own
source: no system in particular
testbed: in-process
oracles: [store/repeated-lock]
edits:
  - package: kv/service
    func: Execution.acquire
    old: 'p.key != nil && !p.adopted'
    new: 'p.key != nil'
