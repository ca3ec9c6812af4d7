id: HF-01
title: clients retry at a fixed pace, so that a slow cluster gets more copies of requests than it can work off
origin: own
source: Holdfast, seed 692; the retry storms of overloaded services
seeds: 10000
oracles: [liveness]
edits:
  - package: kv/client/core
    func: Core.patience
    old: 'patience := min(once<<min(doubled, 20), c.cfg.MaxAttemptTimeout)'
    new: 'patience := once'
