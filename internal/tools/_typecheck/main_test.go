package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

// Goal: an error in the body of a function is found once, on the system that has it only, and in a
// test file only if tests are asked for.
func TestErrorsOfOtherSystemsAreFound(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"go.mod":          {Data: []byte("module example\n")},
		"a.go":            {Data: []byte("package a\nfunc A() { b() }\n")},
		"b_linux.go":      {Data: []byte("package a\nfunc b() {}\n")},
		"b_windows.go":    {Data: []byte("package a\nfunc b() { missing() }\n")},
		"b_netbsd.go":     {Data: []byte("package a\nfunc b() {}\n")},
		"a_test.go":       {Data: []byte("package a\nfunc c() { onlyLinux() }\n")},
		"a_linux_test.go": {Data: []byte("package a\nfunc onlyLinux() {}\n")},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOARCH", "amd64")
	for _, c := range []struct {
		system string
		tests  bool
		want   string
	}{
		{"linux", true, ""},
		{"windows", true, "undefined: missing"},
		{"darwin", false, "undefined: b"},
		{"netbsd", false, ""},
		{"netbsd", true, "undefined: onlyLinux"},
	} {
		t.Setenv("GOOS", c.system)
		err := check(dir, []string{"./..."}, c.tests)
		switch {
		case c.want == "" && err != nil:
			t.Errorf("%+v: got %v", c, err)
		case c.want != "" && strings.Count(fmt.Sprint(err), c.want) != 1:
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
