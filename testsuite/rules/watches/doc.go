// Package watches checks that a node resets a watch only if it has to (HUB-6). The workloads check
// the events of watches, but have to accept a reset at any time.
package watches
