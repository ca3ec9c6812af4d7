package property

import (
	"flag"
	"os"
	"sync"

	"pgregory.net/rapid"
)

const (
	seedFlag    = "rapid.seed"
	defaultSeed = "1"
)

// Check is rapid.Check with the default seed, unless another one was chosen.
func Check(t rapid.TB, property func(*rapid.T)) {
	t.Helper()
	if err := fixSeed(); err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, property)
}

// fixSeed runs in the first test and not in init, because the go command only notices that a cached
// result depends on a variable if it is read while a test runs.
var fixSeed = sync.OnceValue(func() error {
	_, chosen := os.LookupEnv("RAPID_SEED")
	flag.Visit(func(f *flag.Flag) { chosen = chosen || f.Name == seedFlag })
	if chosen {
		return nil
	}
	return flag.Set(seedFlag, defaultSeed)
})
