# A node is stopped gracefully while Redis commands are in flight. Connections close without replies
# for commands that were applied, contrary to docs/reference/redis.md. Client libraries retry them, so an INCR
# or APPEND takes effect twice.
id: CMDS-07
title: a graceful stop disconnects Redis clients without replying to their commands
origin: own
source: no system in particular
testbed: in-process
oracles: [restart]
edits:
  - package: kv/service
    func: Service.Stop
    old: 'draining.Go(f.Drain)'
    new: 'draining.Go(f.Disconnect)'
