# Each client that disconnects takes some of the memory of the port with it.
id: SERVICE-04
title: a stream that ends keeps the memory of its watches
origin: own
source: no system in particular
testbed: in-process
oracles: [leaks]
plan: PORT-03
edits:
  - package: kv/service
    func: Stream.Close
    old: 's.Resize(0)'
    new: ''
