id: REQUEST-02
title: an early error resets a plain request that is still arriving
origin: own
source: "curl 7.88 discards such a response"
directed:
  package: ./kv/server
  run: TestPlainRequestsAreNotResetByEarlyErrors
edits:
  - package: kv/grpcio/bridge
    func: responseWriter.WriteHeader
    old: '!w.fullDuplex'
    new: 'false'
