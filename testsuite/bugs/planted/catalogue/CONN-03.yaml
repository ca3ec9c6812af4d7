id: CONN-03
title: a connection that takes more than a second never opens
origin: own
source: "Holdfast c365d486"
testbed: in-process
oracles: [connections]
plan: CONN-01
edits:
  - package: kv/grpcio/dial
    func: Node
    old: 'MinConnectTimeout: OpenTimeout'
    new: 'MinConnectTimeout: SlowAfter'
