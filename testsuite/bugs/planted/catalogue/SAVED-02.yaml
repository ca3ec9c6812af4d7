# A backup silently lacks the first records of the second keyspace of a partition.
id: SAVED-02
title: a page of a backup continues after the same key in the next keyspace
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/keyspace
    func: Export
    old: 'name == afterName'
    new: 'afterName != ""'
