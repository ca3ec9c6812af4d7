package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

// Goal: an error in the body of a function is found, on the system that has it only.
func TestErrorsOfOtherSystemsAreFound(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"go.mod":       {Data: []byte("module example\n")},
		"a.go":         {Data: []byte("package a\nfunc A() { b() }\n")},
		"b_linux.go":   {Data: []byte("package a\nfunc b() {}\n")},
		"b_windows.go": {Data: []byte("package a\nfunc b() { missing() }\n")},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOARCH", "amd64")
	for system, want := range map[string]string{"linux": "", "windows": "undefined: missing", "darwin": "undefined: b"} {
		t.Setenv("GOOS", system)
		err := check(dir, []string{"./..."})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", system, err, want)
		}
	}
}
