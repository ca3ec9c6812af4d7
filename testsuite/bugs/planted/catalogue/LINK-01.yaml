# Messages for a disconnected peer are dropped, and their size stays in the queue's byte count. Once
# outages have leaked the whole limit, the queue holds only one message at a time and drops the rest
# of each turn. Replication to that peer crawls or stalls, and writes time out when the peer is
# needed for a majority.
id: LINK-01
title: a peer's send queue keeps counting the bytes of the messages that it has dropped
origin: external
source: "etcd-io/raft#54"
testbed: in-process
oracles: [leaks]
edits:
  - package: kv/peer
    func: sendQueue.clear
    old: 'q.payloads, q.bytes = q.payloads[:0], 0'
    new: 'q.payloads = q.payloads[:0]'
