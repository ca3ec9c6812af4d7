id: READ-06
title: a read is granted after a single response to its round
origin: external
source: "RedisLabs/raft 59770f6 / #34"
oracles: [specification/GrantReadIndex/is-quorum]
specification:
  class: covered
  rule: GrantReadIndex/is-quorum
edits:
  - package: raft
    func: Raft.confirmReads
    old: 's := &r.reads'
    new: |
      s := &r.reads
      var newest uint64
      if len(r.peers) == 0 {
      	newest = r.leading.round
      }
      for i := range r.peers {
      	newest = max(newest, r.peers[i].round, r.peers[i].asked)
      }
  - package: raft
    func: Raft.confirmReads
    old: 'r.config.CommittedIndex(r.confirmedBy)'
    new: 'newest'
