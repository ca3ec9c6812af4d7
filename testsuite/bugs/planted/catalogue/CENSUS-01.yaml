id: CENSUS-01
title: a census that moves to an older revision adds the creations that it should subtract
origin: own
source: "package kv/keyspace, ETCD-12"
oracles: [keyspaces/range]
edits:
  - package: kv/keyspace
    func: census.move
    old: 'direction * e.keys'
    new: 'e.keys'
