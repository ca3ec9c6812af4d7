id: TXN-24
title: a participant acknowledges a commit when it proposes the entry, not when it applies it
origin: own
source: "package txn, TPC-6"
oracles: [specification]
quick: true
sharded: true
specification:
  class: covered
  rule: AcknowledgeCommit/no-longer-prepared
edits:
  - package: kv/txn
    func: Manager.participate
    old: 'default:'
    new: |
      defer applied(nil)
      default:
