id: PORT-14
title: an error in a long JSON request resets the connection, and the client never reads it
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestEtcdErrorsReachAClientThatIsStillSending
edits:
  - package: kv/etcd
    func: jsonExchange.skipRequest
    old: '_, _ = io.Copy(io.Discard, x.body)'
    new: ''
