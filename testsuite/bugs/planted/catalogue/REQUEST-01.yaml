id: REQUEST-01
title: the windows of a connection shrink with each plain response
origin: own
source: "package kv/grpcio/bridge, BRIDGE-2"
directed:
  package: ./kv/server
  run: TestPlainRequestsKeepExactFlowControl
edits:
  - package: kv/grpcio/bridge
    func: Conn.readFrame
    old: 'c.refund()'
    new: 'false'
