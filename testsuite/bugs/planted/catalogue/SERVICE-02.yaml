# The client believes that the range still has all its keys.
id: SERVICE-02
title: a range delete that fails after some steps is reported as not applied
origin: own
source: no system in particular
testbed: in-process
oracles: [outcomes, range-deletes]
plan: PORT-03
edits:
  - package: kv/service
    func: Service.DeleteRange
    old: 'err != nil && deleted > 0'
    new: 'err != nil && deleted > 0 && !inSteps'
