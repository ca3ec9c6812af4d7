package testsuite_test

import (
	"log/slog"
	"os"
	"testing"

	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
)

func TestMain(m *testing.M) {
	hunt.EaseGC()
	slog.SetDefault(slog.New(slog.DiscardHandler)) // where real clients report renewed certificates
	code := m.Run()
	_ = os.RemoveAll(runnerDir) // It is temporary, and may not exist.
	printTotal()
	os.Exit(code)
}
