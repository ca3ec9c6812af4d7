id: HF-01
title: clients retry with a fixed timeout, so a slow cluster receives more copies of requests than it can process
origin: own
source: Holdfast, seed 692; the retry storms of overloaded services
# The budget for resends and the nodes' joining of retries keep this bug from stopping a cluster.
directed:
  package: ./kv/client/core
  run: TestAttemptTimeoutsDouble
edits:
  - package: kv/client/core
    func: retryPolicy.attemptTimeout
    old: 'timeout := min(max(initial<<min(doublings, maxDoublings), 2*latency), p.cfg.MaxAttemptTimeout)'
    new: 'timeout := initial'
