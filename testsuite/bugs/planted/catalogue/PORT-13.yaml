id: PORT-13
title: a watch gets the encoded events of the watch before it
origin: own
source: "package kv/etcd"
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/etcd
    func: fanOut.repeats
    old: 'slices.Equal(resp.Events, f.last.GetEvents())'
    new: 'len(slices.Clip(resp.Events)) == len(f.last.GetEvents())'
