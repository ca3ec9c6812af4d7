// Package timers checks that a tick handles what is due. A replica whose deadline stays in the past
// makes its node's event loop spin, which no client notices but which occupies a processor.
package timers
