id: LIVE-02b
title: TimeoutNow is sent before the target has the whole log
origin: external
source: "hashicorp/raft 62eaa1c (#581); rabbitmq/ra ed8b7c5c (#636)"
quick: true
oracles: [rules/timeout-now-early]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.advanceTransfer
    old: 'if p.progress.Match() != r.log.last || t.sentRound'
    new: 'if t.sentRound'
