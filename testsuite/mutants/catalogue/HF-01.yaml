id: HF-01
title: clients retry with a fixed timeout, so a slow cluster receives more copies of requests than it can process
origin: own
source: Holdfast, seed 692; the retry storms of overloaded services
seeds: 10000
oracles: [liveness]
edits:
  - package: kv/client/core
    func: retryPolicy.attemptTimeout
    old: 'timeout := min(initial<<min(doublings, maxDoublings), p.cfg.MaxAttemptTimeout)'
    new: 'timeout := initial'
