id: LIST-09
title: a reverse list merges the keys of several nodes in ascending order
origin: own
source: "package kv/client/core, CORE-28"
sharded: true
oracles: [lists, model]
specification:
  class: outside
  reason: The specifications do not include the client.
edits:
  - package: kv/client/core
    func: listRun.merged
    old: 'run.spec.merge(pairs, s.pairs)'
    new: 'new(ListSpec).merge(pairs, s.pairs)'
