package play

import (
	"testing"

	"github.com/holdfastdb/holdfast/internal/gc"
)

func TestMain(m *testing.M) {
	gc.Ease()
	m.Run()
}
