# In the end the node rejects all reads of the keyspace.
id: PORT-05
title: a range that fails between its pages keeps their memory
origin: own
source: no system in particular
testbed: in-process
oracles: [leaks]
edits:
  - package: kv/etcd
    func: call.readRange
    old: 'defer held.Resize(0)'
    new: ''
