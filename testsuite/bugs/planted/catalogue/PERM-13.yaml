id: PERM-13
title: a node that is cut off forwards stale reads under its old list of users
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestStaleReadsStayOnAnUnconfirmedNode
edits:
  - package: kv/grpcio
    func: mayForward
    old: 'call.Currency() == auth.Confirmed'
    new: 'true'
