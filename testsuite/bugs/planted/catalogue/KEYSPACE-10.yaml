id: KEYSPACE-10
title: a put inside an open-ended deletion escapes the check for duplicates
origin: external
source: "etcd-io/etcd#22445"
oracles: [keyspaces/entry]
quick: true
edits:
  - package: kv/keyspace
    func: writesOf
    old: 'w.deletes = []Span{SpanOf(op.RequestDeleteRange.Key, op.RequestDeleteRange.RangeEnd)}'
    new: |-
      if w.deletes = []Span{SpanOf(op.RequestDeleteRange.Key, op.RequestDeleteRange.RangeEnd)}; w.deletes[0].To == nil {
        w.deletes[0].To = op.RequestDeleteRange.RangeEnd
      }
