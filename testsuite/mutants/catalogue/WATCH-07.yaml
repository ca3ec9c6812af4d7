id: WATCH-07
title: a client does not notice that an answer to a watch was lost
origin: own
source: "CORE-22; answers may be lost, and later ones go on behind them"
oracles: [watch, liveness]
edits:
  - package: kv/client/core
    func: Core.watched
    old: 'case resp.Code == kvpb.Code_OK && resp.ChangesAfter > w.After: // an answer between was lost'
    new: 'case false:'
