# The nodes of randomized runs begin with the same keyspaces.
id: PORT-01
title: two new nodes serve different keyspaces at one port number
origin: own
source: "package etcd, GATE-5"
directed:
  package: ./kv/server
  run: TestNodesThatStartTogetherServeOneKeyspace
edits:
  - package: kv/etcd
    func: space.findMistake
    old: 'return sp.findRival(a)'
    new: 'return "", nil'
