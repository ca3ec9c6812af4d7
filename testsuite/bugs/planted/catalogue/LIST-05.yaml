id: LIST-05
title: a list from several nodes is not validated
origin: own
source: "package kv/client/core, CORE-28"
sharded: true
oracles: [serializability, model]
specification:
  class: outside
  reason: The specifications do not include the client.
edits:
  - package: kv/client/core
    func: listRun.needsCheck
    old: 'len(run.sources) > 1 && !run.spec.Relaxed'
    new: 'false'
