package schedule

import (
	cryptorand "crypto/rand"
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestBubble prints what goroutines see of all sources of randomness. It only runs as the child of
// TestAScheduleDecidesTheCourseOfABubble.
func TestBubble(t *testing.T) {
	if !Active() {
		return
	}
	file := filepath.Join(t.TempDir(), "file")
	// The runtime starts a thread when one is first locked. In some runs that happens within the
	// bubble, which must not notice it.
	lockThread := func() {
		runtime.LockOSThread()
		runtime.UnlockOSThread()
	}
	if os.Getenv("GOGC") == "1" {
		lockThread()
	}
	synctest.Test(t, func(t *testing.T) {
		lockThread()
		var mu sync.Mutex
		var pool sync.Pool
		var wg sync.WaitGroup
		byAddress := map[*int]int{}
		for id := range 20 {
			wg.Go(func() {
				for round := range 20 {
					mu.Lock()
					byAddress[new(int)] = len(byAddress)
					time.Sleep(time.Millisecond) // Without a schedule, this would freeze the bubble (SCHED-2).
					mu.Unlock()
					require.NoError(t, os.WriteFile(file, make([]byte, 100_000), 0o600))
					if round == id {
						runtime.GC()
					}
					selected := "first"
					select {
					case <-time.After(time.Second):
					case <-time.After(time.Second):
						selected = "second"
					}
					fmt.Println("saw", id, selected, anyValue(byAddress), pool.Get(), rand.Uint64(), cryptorand.Text(), maphash.MakeSeed())
					pool.Put(&struct{ id int }{id})
				}
			})
		}
		wg.Wait()

		// A goroutine that never blocks still lets another one run.
		done := false
		go func() {
			mu.Lock()
			defer mu.Unlock()
			done = true
		}()
		for seen := false; !seen; {
			mu.Lock()
			seen = done
			mu.Unlock()
		}
	})
	fmt.Println("saw", Hash())
}

func anyValue(m map[*int]int) int {
	for _, value := range m {
		return value
	}
	return 0
}

// SCHED-1, SCHED-2
func TestAScheduleDecidesTheCourseOfABubble(t *testing.T) {
	if os.Getenv(Variable) == "" {
		t.Skipf("set %s=1, as `make check` does, to test schedules", Variable)
	}
	program := filepath.Join(t.TempDir(), "tests.exe")
	compiler, err := NewCompiler(t.Context(), ".", t.TempDir(), nil)
	require.NoError(t, err)
	require.NoError(t, compiler.BuildTests(t.Context(), ".", program))
	course := func(schedule uint64, gcPercent int) []string {
		cmd := exec.CommandContext(t.Context(), program, "-test.run=^TestBubble$")
		cmd.Env = slices.Concat(os.Environ(), Environ(schedule), []string{fmt.Sprint("GOGC=", gcPercent)})
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return slices.DeleteFunc(strings.Split(string(out), "\n"), func(line string) bool { return !strings.HasPrefix(line, "saw") })
	}
	first := course(1, 400)
	require.Len(t, first, 401)
	require.Equal(t, first, course(1, 1))
	require.Equal(t, first, course(1, 50))
	require.NotEqual(t, first[400], course(2, 400)[400])
}

// SCHED-3
func TestAnEditMustApplyExactly(t *testing.T) {
	source := t.TempDir()
	path := filepath.Join(source, "a.go")
	require.NoError(t, os.WriteFile(path, []byte("one two two"), 0o600))
	apply := func(edits []edit, release, source string) (map[string]string, error) {
		files := map[string]string{}
		return files, patch{edits: edits}.apply(files, release, source)
	}

	files, err := apply([]edit{{file: "a.go", old: "one", new: "(@)"}, {file: "a.go", old: "two", new: "2", all: true}}, "go1.27", source)
	require.NoError(t, err)
	require.Equal(t, "(one) 2 2", files[path])

	_, err = apply([]edit{{file: "a.go", old: "two"}}, "go1.27", source)
	require.ErrorContains(t, err, `"two" occurs 2 times in a.go`)
	_, err = apply([]edit{{file: "a.go", old: "three", all: true}}, "go1.27", source)
	require.ErrorContains(t, err, `"three" occurs 0 times in a.go`)
	_, err = apply([]edit{{file: "b.go", old: "one"}}, "go1.27", source)
	require.ErrorIs(t, err, os.ErrNotExist)

	byRelease := []edit{{file: "a.go", old: "one", new: "old", before: "go1.27"}, {file: "a.go", old: "one", new: "new", since: "go1.27"}}
	for release, want := range map[string]string{"go1.26": "old two two", "go1.27": "new two two", "go1.28": "new two two"} {
		files, err = apply(byRelease, release, source)
		require.NoError(t, err)
		require.Equal(t, want, files[path], release)
	}
}

func TestRequestedSchedules(t *testing.T) {
	for text, want := range map[string][]uint64{"": nil, "7": {7}, "2-4": {2, 3, 4}} {
		t.Setenv(Variable, text)
		got, err := Requested()
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	for _, text := range []string{"0", "0-3", "4-2", "-1", "1-", "yes", "1-9999999999"} {
		t.Setenv(Variable, text)
		_, err := Requested()
		require.ErrorContains(t, err, "must be a positive number", text)
	}
}
