# Scripts that share a transaction are executed again after its outcome has become unknown, so each
# may take effect twice.
id: CMDS-08
title: scripts whose shared transaction has an unknown outcome are executed again one by one
origin: own
source: no system in particular
testbed: in-process
oracles: [hot-keys]
edits:
  - package: kv/redis
    func: combiner.conclude
    old: 'if err == nil || len(ran) == 1 || errors.Is(err, client.ErrOutcomeUnknown) {'
    new: 'if err == nil || len(ran) == 1 {'
