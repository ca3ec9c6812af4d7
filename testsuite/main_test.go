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
	printTotal()
	os.Exit(code)
}
