package testcache

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// sources is a template for `go list`. It prints the directory and the embedded files of each
// package of the main module. An opened directory stands for all files in it.
const sources = `{{if and .Module .Module.Main}}{{.Dir}}
{{range .EmbedFiles}}{{$.Dir}}/{{.}}
{{end}}{{end}}`

// DependOn makes the result of the running tests depend on the sources of packages and of their
// imports. It has no effect in TestMain, before the go command records what is opened.
func DependOn(ctx context.Context, packages ...string) error {
	args := append([]string{"list", "-buildvcs=false", "-deps", "-f", sources}, packages...)
	var complaint strings.Builder
	list := exec.CommandContext(ctx, "go", args...)
	list.Stderr = &complaint
	out, err := list.Output()
	if err != nil {
		return fmt.Errorf("listing the sources of %s: %w\n%s", packages, err, &complaint)
	}
	for line := range strings.Lines(string(out)) {
		file, err := os.Open(strings.TrimSuffix(line, "\n"))
		if err != nil {
			return err
		}
		_ = file.Close()
	}
	return nil
}
