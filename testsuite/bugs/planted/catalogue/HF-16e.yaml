id: HF-16e
title: a removed node gets the table with the hashes of passwords
origin: own
source: Holdfast, found by review
oracles: [rules/secrets-for-outsider]
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Agent.receiveReport
    old: 'resp.Table = a.dir.tableFor(from)'
    new: 'resp.Table = a.dir.encoded'
