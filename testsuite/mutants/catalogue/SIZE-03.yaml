id: SIZE-03
title: a reused sequence number is answered with the results of another request
source: "Holdfast ec1f492"
directed:
  package: ./kv/node
  run: TestAReusedSequenceNumberIsRejected
edits:
  - file: kv/node/respond.go
    old: "len(res.Ops) != len(q.req.Ops) {"
    new: "len(res.Ops) < len(q.req.Ops) {"
