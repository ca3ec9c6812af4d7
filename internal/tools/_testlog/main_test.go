package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const sample = `package sample

import (
	"os"
	"testing"
)

func TestPasses(t *testing.T)  { t.Log("quiet") }
func TestFails(t *testing.T)   { t.Run("inner", func(t *testing.T) { t.Error("loud") }) }
func TestBrowser(t *testing.T) { t.Log("looking"); t.Skip("there is no Chromium: install one") }
func TestUnit(t *testing.T)    { t.Skip("systemd is not installed\nsecond line") }
func TestSignal(t *testing.T)  { t.Skip("cannot make sure under nohup") }
func TestHangup(t *testing.T)  { t.Skip("cannot make sure under nohup") }
func TestMute(t *testing.T)    { t.SkipNow() }
func TestLong(t *testing.T)    { t.Skip("set HOLDFAST_TESTS=long") }
func TestLarge(t *testing.T)   { t.Skip("takes many minutes: make explore") }
func TestExits(t *testing.T)   { t.Log("last words"); os.Exit(3) }
`

// crashing panics outside any test, right after the result of one that has passed.
const crashing = `package crashing

import "testing"

func TestCrashes(t *testing.T) {
	t.Run("passes", func(t *testing.T) { t.Parallel() })
	t.Cleanup(func() {
		go panic("after a result")
		select {}
	})
}
`

// events returns what the real `go test -json` prints for the samples and for a package with an
// error.
func events(t *testing.T) []byte {
	dir := t.TempDir()
	for name, content := range map[string]string{
		"go.mod": "module example.com/sample\n", "sample_test.go": sample, "broken/a_test.go": "package broken\nvar _ = nothing\n",
		"crashing/a_test.go": crashing,
	} {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command("go", "test", "-json", "./...")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err == nil {
		t.Fatalf("the sample passed:\n%s", out)
	}
	return out
}

func TestFailuresAndSkipsAreShown(t *testing.T) {
	const wantSkips = `skipped: cannot make sure under nohup (sample.TestSignal, sample.TestHangup)
skipped: no reason given (sample.TestMute)
missing: systemd is not installed (sample.TestUnit)
missing: there is no Chromium: install one (sample.TestBrowser)
`
	in := append(events(t), "not JSON\n"...)
	for _, verbose := range []bool{false, true} {
		var out, skips strings.Builder
		if err := convert(bytes.NewReader(in), &out, &skips, verbose); err != nil {
			t.Fatal(err)
		}
		if skips.String() != wantSkips {
			t.Errorf("verbose=%t: the skips are\n%s", verbose, &skips)
		}
		for _, want := range []string{
			"loud", "--- FAIL: TestFails/inner", "last words", "FAIL\texample.com/sample\t", "undefined: nothing", "not JSON", wantSkips,
			"panic: after a result",
		} {
			if n := strings.Count(out.String(), want); n != 1 {
				t.Errorf("verbose=%t: %q occurs %d times in\n%s", verbose, want, n, &out)
			}
		}
		if strings.Contains(out.String(), "quiet") != verbose {
			t.Errorf("verbose=%t: the output is\n%s", verbose, &out)
		}
	}
}
