// Package recent keeps samples of a node's metrics from the last hour, for people who look at a
// cluster without Prometheus.
//
// # Invariants
//
//	REC-1  Samples are differences of metrics that exist anyway, so they add no cost to requests
//	       and commits.
//	REC-2  At most 360 samples are kept, of about 300 bytes each.
package recent
