id: REPL-09
title: a leader accepts responses from an earlier term in which it was leader
origin: external
source: MIT 6.824 student guide (term confusion); databendlabs/openraft a80579ef, cecb5de8
quick: true
oracles: [rules/old-term]
specification:
  class: covered
  rule: AdvanceCommitIndex/acknowledgements-sent
  test: {package: ./raft/rafttest, run: TestGoldenScripts/corner_cases/late_acknowledgement_of_an_earlier_leadership}
edits:
  - package: raft
    func: Raft.checkTerm
    old: 'if m.Term < r.term {'
    new: 'if m.Term < r.term && m.Type != MsgAppendResp {'
