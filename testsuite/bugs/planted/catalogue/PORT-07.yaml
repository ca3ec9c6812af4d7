# Only idle watches survive an outage. Some clients do not reconnect, and silently miss writes.
id: PORT-07
title: a watch that is created or catches up during an outage ends its stream
origin: own
source: no system in particular
testbed: in-process
oracles: [cut-off]
edits:
  - package: kv/etcd
    func: call.patiently
    old: 'status.Code(err) == codes.Unavailable'
    new: 'errors.Is(err, errTimeout)'
