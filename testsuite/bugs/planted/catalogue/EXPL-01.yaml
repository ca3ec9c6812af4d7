id: EXPL-01
title: the explorer finds that votes go to any candidate, whether or not its log is up-to-date
origin: own
source: Raft §5.4.1
quick: true
directed:
  package: ./raft
  run: TestExploreThreeNodesTwoTermsOneEntryOneCrash
specification:
  class: covered
  rule: GrantVote/log-up-to-date
edits:
  - package: raft
    func: Raft.mayVote
    old: 'return free && r.log.upToDate(lastIndex, lastTerm)'
    new: |
      _, _ = lastIndex, lastTerm
      return free
