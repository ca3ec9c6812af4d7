id: SLOW-13
title: transactions fail while the link between their leaders is cut
origin: own
source: "Holdfast c365d486; TPC-11"
oracles: [liveness/load]
load: true
sharded: true
seeds: 1500
specification:
  class: not-safety
edits:
  - package: kv/txn
    func: outbox.respond
    old: 'request.lastHop != request.from'
    new: 'false'
