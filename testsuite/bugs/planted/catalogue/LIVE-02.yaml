id: LIVE-02
title: writes are accepted during a leadership transfer
origin: external
source: "hashicorp/raft 62eaa1c (#581); rabbitmq/ra ed8b7c5c (#636)"
quick: true
oracles: [rules/proposal-during-transfer]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.Propose
    old: 'if r.leading.transfer.to != 0 {'
    new: 'if false {'
