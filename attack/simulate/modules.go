package simulate

import (
	"bytes"
	"debug/elf"
	"fmt"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
)

// module is a module that the tests are built from.
type module struct {
	// Version is the replacement's version if the module is replaced, and "" for a directory.
	Path, Version string
}

// ownBuild describes the running program. Before Go 1.27, it has no dependencies for a test.
var ownBuild = sync.OnceValue(func() *debug.BuildInfo {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info
	}
	return new(debug.BuildInfo)
})

func buildTags() string {
	for _, setting := range ownBuild().Settings {
		if setting.Key == "-tags" {
			return setting.Value
		}
	}
	return ""
}

// listModules returns the modules from which the go command builds the tests of the package.
func listModules() (modules []module, err error) {
	const format = `{{with .Module}}{{.Path}} {{with .Replace}}{{.Version}}{{else}}{{.Version}}{{end}}{{end}}`
	cmd := exec.Command("go", "list", "-deps", "-test", "-tags="+buildTags(), "-f", format, ".")
	cmd.Dir, cmd.Stderr = packageDir, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("listing the modules of the test: %w", err)
	}
	for _, line := range slices.Compact(slices.Sorted(strings.Lines(string(out)))) {
		if path, version, _ := strings.Cut(strings.TrimSpace(line), " "); path != "" {
			modules = append(modules, module{path, version})
		}
	}
	return modules, nil
}

// ownFileNames returns the table of the running program that has the paths of its source files, or
// nil.
func ownFileNames() []byte {
	program, err := elf.Open("/proc/self/exe")
	if err != nil {
		return nil
	}
	defer program.Close()
	table := program.Section(".gopclntab")
	if table == nil {
		return nil
	}
	names, _ := table.Data() // Without them, no module seems to differ.
	return names
}

// otherModule returns a module of which some source files have another version, or "". That is how
// a flag of `go test` shows, which is not recorded anywhere.
func otherModule(fileNames []byte, modules []module) string {
	for _, m := range modules {
		prefix := m.Path + "@"
		if m.Version != "" && bytes.Contains(fileNames, []byte(prefix)) && !bytes.Contains(fileNames, []byte(prefix+m.Version+"/")) {
			return prefix + m.Version
		}
	}
	return ""
}

// isOwnCode reports whether a function belongs to the module of the test, or to one that it takes
// from a directory.
func isOwnCode(function string, modules []module) bool {
	return slices.ContainsFunc(modules, func(m module) bool { return m.Version == "" && strings.HasPrefix(function, m.Path) })
}
