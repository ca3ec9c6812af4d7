id: MEMB-01b
title: a leader changes the membership before it has committed an entry of its own term
origin: own
source: Ongaro raft-dev 2015
quick: true
oracles: [configuration/too-early]
specification:
  class: covered
  rule: LeaderAppend/committed-in-term
edits:
  - package: raft
    func: Raft.ProposeChange
    old: 'case !r.committedInTerm() || r.ConfigIndex() > r.commit || r.latest().config.Joint():'
    new: 'case r.ConfigIndex() > r.commit || r.latest().config.Joint():'
