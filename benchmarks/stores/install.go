package stores

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
)

// Find returns the path of a program. If there is none, it installs a package of conda-forge in
// dir.
func Find(ctx context.Context, dir, program, condaPackage string) (string, error) {
	if path, err := exec.LookPath(program); err == nil {
		return path, nil
	}
	dir = filepath.Join(dir, program)
	out, err := exec.CommandContext(ctx, "micromamba", "create", "--yes", "--quiet", "--prefix", dir, "--override-channels", "--channel", "conda-forge", condaPackage).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("there is no %s: install it; micromamba could not install the package %s: %w\n%s", program, condaPackage, err, bytes.TrimSpace(out))
	}
	return filepath.Join(dir, "bin", program), nil
}
