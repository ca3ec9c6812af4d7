id: PERM-22
title: the port of a keyspace does not trust a CA without extensions
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/secure
  run: TestPortsAcceptTheTrustFilesOfEtcd
edits:
  - package: kv/secure
    func: parseForeignBundle
    old: 'err == nil'
    new: 'err == nil && cert.IsCA'
