// Package snapfile reads and writes the files of `etcdctl snapshot save`, for etcd 3.4 to 3.7. It
// converts between them and the records that load a keyspace. docs/internals/formats.md describes
// the file.
//
// # Invariants
//
//	SNAPFILE-1  A file yields the revision, the leases and the keys that etcd would serve from it.
//	SNAPFILE-2  A damaged file causes an error, and never a crash or an endless loop. With a
//	            checksum, Open finds any damage that occurred after the file was saved.
//	SNAPFILE-3  Memory does not grow with the file, apart from about a bit for each record that is
//	            read, and the leases that are written.
//	SNAPFILE-4  Temporary files have no name, so they cannot outlast the process, and they stop
//	            growing before they reach the disk reserve.
package snapfile
