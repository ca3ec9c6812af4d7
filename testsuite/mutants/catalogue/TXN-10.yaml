id: TXN-10
title: a client that met a conflict writes again without reading again
origin: external
source: "TiDB 2.1.7, by Jepsen"
sharded: true
directed:
  package: ./kv/client
  run: TestTransfersKeepTheSum
specification:
  class: outside
  reason: The specification does not include the client's retries and its validation of reads.
edits:
  - package: kv/client
    func: Client.tryTxn
    old: |
      case !tx.required:
      	return true, nil
    new: |
      case !tx.required:
      	for i := range items {
      		items[i].Kind, items[i].ExpectVersion = KindPut, 0
      	}
      	_, err := c.Batch(ctx, items)
      	return false, err
