id: KEYSPACE-13
title: the pages of a range are read at different revisions
origin: own
source: "package kv/keyspace, ETCD-3"
oracles: [keyspaces/range]
quick: true
edits:
  - package: kv/keyspace
    func: cursor.Page
    old: 'page.Revision = c.resp.Header.GetRevision()'
    new: ''
