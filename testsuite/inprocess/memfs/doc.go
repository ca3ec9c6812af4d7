// Package memfs is a disk in memory for a real node's log and engine. It keeps track of what was
// synced, so that a power loss can lose, tear and reorder everything else.
//
// A Disk outlives processes. Each process gets a Mount, which implements Pebble's vfs.FS. When the
// process crashes, its Mount keeps a private copy of the files. The goroutines of the crashed node
// can therefore shut down normally, without any effect on the disk.
//
// # Invariants
//
//	MFS-1 A power loss keeps the synced content of each file, and the synced entries of each
//	      directory. Syncing a file does not sync its name.
//	MFS-2 A power loss keeps any subset of the unsynced sectors and directory changes. A rename is
//	      atomic, and changes to the same name stay in order.
//	MFS-3 A kill loses nothing, and makes nothing durable.
//	MFS-4 After a crash, nothing that the crashed process does reaches the disk.
//	MFS-5 A failed sync drops the unsynced data of the file, so that a later sync cannot save it.
package memfs
