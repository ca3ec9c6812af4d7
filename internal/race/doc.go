// Package race reports whether tests were built with the race detector, which makes computation
// about ten times slower. A test that repeats the same concurrent work many times can then do fewer
// rounds. No test may skip itself for this reason.
package race
