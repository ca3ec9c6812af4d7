id: READ-10b
title: a follower accepts a read index from a leader other than the one it asked
origin: external
source: "scylladb/scylladb PR#29216"
oracles: [rules/read-request-reused]
specification:
  class: covered
  rule: AcceptReadIndex/was-granted
  test: {package: ./raft/rafttest, run: TestGoldenScripts/corner_cases/read_index_from_before_a_restart}
edits:
  - package: raft
    func: Raft.onReadIndexResp
    old: |
      if m.From != r.leader {
      	r.dropped++
      	return
      }
    new: ''
  - package: raft
    func: Raft.firstNonce
    old: |
      z := mix(r.cfg.Seed + 0x6a09e667f3bcc909)
      for _, v := range [...]uint64{uint64(r.id), r.term, r.log.last, uint64(r.now)} {
      	z = mix(z ^ v)
      }
      return z >> 3
    new: 'return 0'
