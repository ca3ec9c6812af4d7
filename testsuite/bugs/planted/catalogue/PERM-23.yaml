id: PERM-23
title: certificates that etcd had revoked work again
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/secure
  run: TestPortsReadListsOfRevokedCertificates
edits:
  - package: kv/secure
    func: Bundle.checkRevoked
    old: 'b.revoked[cert.SerialNumber.String()]'
    new: 'false'
