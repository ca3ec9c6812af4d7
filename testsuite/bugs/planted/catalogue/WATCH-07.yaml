id: WATCH-07
title: a client does not notice that a response to a watch was lost
origin: own
source: "CORE-22; a response may be lost, and later ones continue after it"
oracles: [watch, liveness]
plan: WATCH-03
edits:
  - package: kv/client/core
    func: Core.watched
    old: 'case resp.Code == kvpb.Code_OK && resp.ChangesAfter > w.After: // an earlier response was lost'
    new: 'case false:'
