// Package operations has the activities of operators and their tools: monitoring, checks of the
// data, full disks, new addresses and certificates, restores, and the recovery of a lost majority.
package operations
