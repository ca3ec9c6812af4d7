id: LIST-06
title: the validation of a list does not notice deletes
origin: own
source: "package kv/client/core, CORE-28"
sharded: true
oracles: [serializability, model]
specification:
  class: covered
  rule: State/unchanged
edits:
  - package: kv/machine
    func: recentWrites.record
    old: 'w.keys = append(w.keys, batch[i].key...)'
    new: |
      if batch[i].version == 0 {
        continue
      }
      w.keys = append(w.keys, batch[i].key...)
