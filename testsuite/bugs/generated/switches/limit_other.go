//go:build !linux

package switches

// limitResources does nothing. Other kernels do not enforce the limits that Linux does.
func limitResources(uint64) {}
