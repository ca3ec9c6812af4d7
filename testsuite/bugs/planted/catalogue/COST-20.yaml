id: COST-20
title: a JSON response stops counting against the budget before its client has read it
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestJSONListIsChargedUntilItsEnd
edits:
  - package: kv/etcd
    func: chargedWriter.Write
    old: 'c.conn.AddUnsent(len(piece))'
    new: ''
