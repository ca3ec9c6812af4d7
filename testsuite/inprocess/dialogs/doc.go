// Package dialogs runs the dialogs of testsuite/clients/dialog on real servers in one process. The
// cluster has no faults, and the dialogs of all APIs and the real commands take turns under
// changing conditions. docs/internals/dialogs.md describes the runs.
package dialogs
