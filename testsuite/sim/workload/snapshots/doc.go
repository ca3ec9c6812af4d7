// Package snapshots is the workload of cluster snapshots. A dedicated client takes snapshots of all
// partitions and reads them. Each snapshot must match the committed state of the cluster at a
// single point in time.
package snapshots
