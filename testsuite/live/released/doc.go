// Package released checks today's program against released ones: it opens their data directories,
// and upgrades their clusters node by node. It has tests only.
//
// testdata/COMMIT.tar.zst has what the program of that commit wrote: for each set the data
// directories of three nodes, SET/1 to SET/3, and SET.keys.json, the output of `holdfast scan
// --limit 0 -o json` before the nodes ended. From ec1f492 on a set also has the position file of a
// watch and a chain of backups, and a secure set has certificates and tokens. From edcdb9d7 on the
// backups have TTLs and users, and an insecure set has a lease and a lock of the gRPC service
// Store. From c365d486 on a set has two keyspaces, each with a history and a lease. From e9417378
// on it has a third one with a quota and a retention time, and with users if the set is secure.
// From 18c535b9 on it has a fourth one, whose contents an import has replaced. Such a file is
// never changed; a release adds its own with TestRecordRelease.
//
// The released programs themselves are built from the repository's history, so the upgrade runs
// only where those commits exist and HOLDFAST_RELEASED is set (make upgrade).
package released
