# After a restart or a Raft snapshot, a replica evicts or expires other sessions than its peers.
# Their states diverge, and an active client loses its session.
id: SESS-15
title: a restarted replica evicts sessions in another order than the other replicas
origin: external
source: "apache/iggy#3753 (review: replicas evict different clients)"
oracles: [state-hash]
quick: true
specification:
  class: covered
  rule: Apply/plain-map-result
edits:
  - package: kv/machine
    func: sessionTable.load
    old: 'cmp.Compare(a.lastIndex, b.lastIndex)'
    new: 'cmp.Compare(a.id, b.id)'
