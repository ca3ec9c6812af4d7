id: PORT-11
title: a reassigned port stays in the member list of its old keyspace
origin: own
source: Holdfast, where clients that followed the member list reached another keyspace
directed:
  package: ./kv/server
  run: TestReassignedPortLeavesItsOldMemberList
edits:
  - package: kv/server
    func: Server.checkEtcdPorts
    old: 's.keyspaces[i].Confirmed = p.current[i].Confirmed'
    new: ''
