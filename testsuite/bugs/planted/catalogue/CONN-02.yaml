id: CONN-02
title: a client that does not read escapes its bound by canceling its calls
origin: own
source: "INTAKE-6"
directed:
  package: ./kv/grpcio/intake
  run: TestUnsentBytesUnderRandomCalls
edits:
  - package: kv/grpcio/intake
    func: conn.discard
    old: '!n.behind.Load()'
    new: 'true'
