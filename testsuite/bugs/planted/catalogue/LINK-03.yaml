id: LINK-03
title: a copied cluster without a leader forwards calls to the original
origin: own
source: "Holdfast 18c535b9"
directed:
  package: ./kv/server
  run: TestCopiedClusterStaysApart
edits:
  - package: kv/peer
    func: Transport.AddressOf
    old: 'r.advertised.get(), r.hint, r.discovered.get()'
    new: 'r.advertised.get()'
