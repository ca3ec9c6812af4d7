id: ELEC-02
title: term and vote are written separately, and a repeated request is granted without a check
origin: external
source: "hashicorp/raft#661"
quick: true
oracles: [rules/partial-commit]
specification:
  class: covered
  reason: It needs a crash between the two writes, and then a request from the old candidate with an outdated log; no run had both.
edits:
  - package: kv/wal
    func: Log.Commit
    old: 'l.admit(b)'
    new: |
      for i := range b.sections {
      	s := &b.sections[i]
      	g := l.groups[s.group]
      	if len(b.sections) > 1 || g == nil || g.state.replica != s.replica || s.state.Term <= g.state.hard.Term {
      		continue
      	}
      	first := section{group: s.group, replica: s.replica, length: sectionHdrSize, state: g.state.hard}
      	first.state.Term = s.state.Term
      	one := make([]byte, frameHdrSize+sectionHdrSize)
      	first.encode(one[frameHdrSize:])
      	if _, err := l.write(one, frameBatch); err != nil {
      		return l.fail(err)
      	}
      }
      l.admit(b)
  - package: raft
    func: Raft.mayVote
    old: 'return free && r.log.upToDate(lastIndex, lastTerm)'
    new: 'return term == r.term && r.vote == candidate || free && r.log.upToDate(lastIndex, lastTerm)'
