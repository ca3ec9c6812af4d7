id: EXPL-02
title: the explorer finds that a follower truncates on every append
origin: external
source: raftos#26, hashicorp/raft 0f31a01
quick: true
directed:
  package: ./raft
  run: TestExploreThreeNodesTwoTermsOneEntryOneCrash
specification:
  class: covered
  rule: AppendEntries/truncates-only-conflicts
edits:
  - package: raft
    func: Raft.merge
    old: 'entries = entries[r.log.knownPrefix(entries):]'
    new: |
      if len(entries) == 0 || entries[0].Index <= r.commit {
      	entries = entries[r.log.knownPrefix(entries):]
      }
