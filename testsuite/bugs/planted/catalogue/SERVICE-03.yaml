# The client repeats the write on another node, and it takes effect twice.
id: SERVICE-03
title: a stopping node reports the writes that it interrupts as not applied
origin: own
source: no system in particular
testbed: in-process
oracles: [outcomes, ledger]
plan: PORT-03
edits:
  - package: kv/service
    func: Classify
    old: 'case unknown:'
    new: 'case unknown && !errors.Is(cause, ErrStopping):'
