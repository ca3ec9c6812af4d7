id: CONN-05
title: a node closes a connection whose handshake takes more than 5 s
origin: own
source: "Holdfast c365d486"
testbed: in-process
oracles: [connections]
plan: CONN-01
edits:
  - package: kv/grpcio
    func: ServerOptions
    old: 'dial.OpenTimeout'
    new: 'dial.OpenTimeout / 4'
