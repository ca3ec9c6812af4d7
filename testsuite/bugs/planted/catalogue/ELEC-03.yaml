id: ELEC-03
title: the vote response is sent before the vote is durable
origin: external
source: sofa-jraft#1241, openraft ee460f37
quick: true
oracles: [recovery, election-safety, leadership]
specification:
  class: covered
  rule: SendVote/vote-durable
edits:
  - package: raft
    func: Raft.onVote
    old: |
      r.pending.vote = true
      r.releaseDurable()
    new: 'r.send(Message{Type: MsgVoteResp, To: r.vote})'
