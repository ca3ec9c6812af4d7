# One script exceeds its limit of memory, and the scripts that ran before it in the same transaction
# get its error.
id: CMDS-10
title: scripts that share a transaction also share the error of one of them
origin: own
source: no system in particular
testbed: in-process
oracles: [hot-keys/rejected]
edits:
  - package: kv/redis
    func: combiner.conclude
    old: 'err, ran = own.error, ran[len(ran)-1:]'
    new: 'q.finish(own.error, func(j *job) bool { return slices.Contains(ran, j) }); return'
