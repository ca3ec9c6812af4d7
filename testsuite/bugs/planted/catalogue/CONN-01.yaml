id: CONN-01
title: an abandoned response stays charged to its open connection
origin: own
source: "Holdfast c365d486; INTAKE-6"
testbed: in-process
oracles: [leaks]
edits:
  - package: kv/grpcio/intake
    func: call.close
    old: 'c.conn.discard(c)'
    new: ''
