id: CONN-06
title: the keep-alive ends a connection that is still opening
origin: own
source: "Holdfast c365d486"
testbed: in-process
oracles: [connections]
edits:
  - package: kv/grpcio/dial
    func: renewer.options
    old: 'conn = greet(ctx, conn)'
    new: ''
