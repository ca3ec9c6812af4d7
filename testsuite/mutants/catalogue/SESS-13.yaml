id: SESS-13
title: a client retries an ambiguous write under a new number
source: a class of its own; see the catalogue
quick: true
oracles: [linearizability, read-index, crash, counters, serializability]
edits:
  - file: kv/client/core/sending.go
    old: "\t\tif o.unsettled() > 0 && !o.read {"
    new: "\t\tif o.unsettled() > 1000 && !o.read {"
