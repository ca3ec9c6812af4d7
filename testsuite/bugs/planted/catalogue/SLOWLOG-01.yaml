id: SLOWLOG-01
title: expensive requests are not logged
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestExpensiveRequestsAndChangesOfKeyspacesAreLogged
edits:
  - package: kv/etcd
    func: call.log
    old: 'c.request == nil'
    new: 'true'
