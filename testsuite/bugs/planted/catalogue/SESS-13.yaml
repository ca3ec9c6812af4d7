id: SESS-13
title: a client retries an ambiguous write with a new sequence number
origin: own
source: no system in particular
oracles: [linearizability, read-index, crash, counters, serializability]
specification:
  class: covered
  rule: Send/same-ticket
edits:
  - package: kv/client/core
    func: Core.dispatch
    old: 'if o.unsettled() > 0 && !o.read {'
    new: 'if o.unsettled() > 1000 && !o.read {'
