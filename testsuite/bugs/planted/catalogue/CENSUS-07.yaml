id: CENSUS-07
title: a copy of a keyspace uses a census of a revision that it has not reached
origin: own
source: "package kv/keyspace, ETCD-12"
directed:
  package: ./kv/keyspace
  run: TestCountsAreExact
edits:
  - package: kv/keyspace
    func: space.censusAt
    old: '|| c.revision > k.revision'
    new: ''
