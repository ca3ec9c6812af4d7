package testsize

import (
	"fmt"
	"os"
	"slices"
	"testing"
)

// Variable is the environment variable that selects the size.
const Variable = "HOLDFAST_TESTS"

// Size is how much the tests do.
type Size int

// The sizes, in ascending order.
const (
	Default Size = iota
	Full
	Long
)

var names = []string{Default: "default", Full: "full", Long: "long"}

func (s Size) String() string { return names[s] }

// current reads the environment on each call. The go command only notices that a cached result
// depends on a variable if it is read while a test runs.
func current() Size {
	name := os.Getenv(Variable)
	switch {
	case slices.Contains(names, name):
		return Size(slices.Index(names, name))
	case name != "":
		// A typo must not silently run fewer tests.
		panic(fmt.Sprintf("%s is %q, but must be default, full or long", Variable, name))
	case os.Getenv("HOLDFAST_LONG") != "":
		return Long
	}
	return Default
}

// AtLeast reports whether the tests have this size or a larger one.
func AtLeast(s Size) bool { return current() >= s }

// Pick returns the value for the current size.
func Pick[T any](byDefault, full, long T) T {
	return []T{byDefault, full, long}[current()]
}

// Require skips a test unless the tests have at least this size.
func Require(t testing.TB, s Size) {
	t.Helper()
	if !AtLeast(s) {
		t.Skipf("it takes long: set %s=%v", Variable, s)
	}
}
