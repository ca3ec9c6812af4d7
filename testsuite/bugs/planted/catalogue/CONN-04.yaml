id: CONN-04
title: an attempt to connect during a partition delays the next one by 20 s
origin: own
source: "dial.connector"
testbed: in-process
oracles: [connections]
plan: CONN-01
edits:
  - package: kv/grpcio/dial
    func: connector.scheduleSpare
    old: 'c.spare = c.connect()'
    new: ''
