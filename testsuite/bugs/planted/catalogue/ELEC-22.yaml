# A replica that was cut off would then take many timeouts to campaign when the network heals.
id: ELEC-22
title: the timeout of an election doubles after a pre-vote that got no response at all
origin: own
source: "RAFT-22"
oracles: [rules/timer]
quick: true
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.becomePreCandidate
    old: 'r.election.attempt++'
    new: 'r.election.attempt++; r.backOff()'
