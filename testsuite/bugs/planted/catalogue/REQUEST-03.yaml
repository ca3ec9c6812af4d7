id: REQUEST-03
title: a compressed request is limited by its compressed size
origin: own
source: "package kv/grpcio/intake, INTAKE-4"
directed:
  package: ./kv/server
  run: TestCompressedRequestsAreBounded
edits:
  - package: kv/grpcio/intake
    func: call.decode
    old: 'size > c.limits.Message'
    new: 'data.Len() > c.limits.Message'
