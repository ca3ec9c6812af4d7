# A client that is told "no leader" may repeat its write, which then takes effect twice.
id: KEYSPACE-22
title: etcd's API reports a write whose outcome is unknown as not applied
origin: own
source: no system in particular
directed:
  package: ./kv/etcd
  run: TestAnUnknownOutcomeIsATimeout
edits:
  - package: kv/etcd
    func: statusOf
    old: 'return errTimeout'
    new: 'return errNoLeader'
