id: SCRUB-10
title: a read that meets damage makes the node discard its data
origin: own
source: "Holdfast 18c535b9"
testbed: in-process
oracles: [self-harm]
specification:
  class: not-safety
edits:
  - package: kv/node
    func: runState.ReadFailed
    old: 's.health.SetDamage(err)'
    new: 's.Fail(fmt.Errorf("%w: %w", ErrDiscarded, err))'
