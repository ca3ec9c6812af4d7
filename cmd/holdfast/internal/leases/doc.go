// Package leases has the commands with which an operator lists and revokes leases.
//
// A client's lease has a part, under the same id, in each partition that has one of its keys. The
// commands ask every partition, so they do not see all partitions at the same instant.
package leases
