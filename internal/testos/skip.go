package testos

import "runtime"

// T is the part of testing.TB that skipping needs.
type T interface {
	Helper()
	Skip(args ...any)
}

// RequireUnix skips a test on Windows. needs names what is missing there.
func RequireUnix(t T, needs string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("it needs " + needs + ", which Windows does not offer: run it in WSL 2")
	}
}

// RequireServers skips a test that starts nodes on real files, or uses their data directories, on a
// system that runs no servers.
func RequireServers(t T) {
	t.Helper()
	RequireUnix(t, "the file locks and error numbers that servers rely on")
}
