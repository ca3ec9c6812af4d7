id: SIZE-03
title: a reused sequence number gets the results of another request
origin: own
source: "Holdfast ec1f492"
oracles: [memory/results-of-another-request, bulk/reused-sequence-number]
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: request.Written
    old: 'len(res.Ops) != len(q.req.Ops) {'
    new: 'len(res.Ops) < len(q.req.Ops) {'
