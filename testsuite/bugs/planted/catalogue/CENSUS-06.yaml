id: CENSUS-06
title: a census grows beyond its memory
origin: own
source: "package kv/keyspace, ETCD-12"
oracles: [memory/key-counts]
edits:
  - package: kv/keyspace
    func: census.tidy
    old: '!c.untidy'
    new: 'true'
