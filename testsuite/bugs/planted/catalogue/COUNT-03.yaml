# A batch or transaction that deletes a counter and then increments it continues from the old value
# instead of 0.
id: COUNT-03
title: an increment does not see an earlier delete in the same command
origin: external
source: "restatedev/restate#851 (a transaction does not read its own writes)"
oracles: [model]
edits:
  - package: kv/machine
    func: evaluateIncrement
    old: 'current, err := x.readAfter(earlier, op.Key)'
    new: 'if i := earlier.lastWrite(op.Key); i >= 0 && !earlier.puts(i) { earlier = earlier.first(i) }; current, err := x.readAfter(earlier, op.Key)'
