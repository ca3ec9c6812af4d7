id: PERM-09
title: a watch of etcd's API delivers under an unconfirmed list of users
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestReturningNodeDoesNotUseItsOldUsers
edits:
  - package: kv/etcd
    func: watcher.step
    old: 'auth.Confirmed'
    new: 'auth.Unconfirmed'
