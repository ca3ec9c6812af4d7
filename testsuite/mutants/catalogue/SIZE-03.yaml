id: SIZE-03
title: a reused sequence number is answered with the results of another request
origin: own
source: "Holdfast ec1f492"
directed:
  package: ./kv/node
  run: TestAReusedSequenceNumberIsRejected
specification:
  class: other-layer
edits:
  - package: kv/node
    func: request.Written
    old: 'len(res.Ops) != len(q.req.Ops) {'
    new: 'len(res.Ops) < len(q.req.Ops) {'
