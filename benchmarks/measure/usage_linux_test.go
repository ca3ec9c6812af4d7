package measure

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestServerCPUIncludesChildren(t *testing.T) {
	dir := t.TempDir()
	done := filepath.Join(dir, "done")
	// The child computes until the kernel ends it after a second of CPU time. The server only waits.
	script := `(ulimit -c 0; ulimit -t 1; while :; do :; done); : >"$0"; exec sleep 3600`
	server, err := startProcess([]string{"sh", "-c", script, done}, filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer server.kill()
	for _, err := os.Stat(done); err != nil; _, err = os.Stat(done) {
		if err := server.check(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Millisecond)
	}
	if used := readUsage([]*process{server}, dir).serverCPU; used < 0.5 {
		t.Errorf("the server has used %.2f s of CPU time, want the second of its child", used)
	}
}
