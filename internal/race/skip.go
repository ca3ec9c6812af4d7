package race

import "testing"

// SkipSequential skips a test under the race detector. It is only for long tests in which one
// goroutine at a time does all the work, so that the detector has nothing to find.
func SkipSequential(t testing.TB) {
	t.Helper()
	if Enabled {
		t.Skip("the test has no concurrency, so it runs without the race detector: make test")
	}
}
