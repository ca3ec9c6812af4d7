package schedule

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// toolchain is an installation of Go whose files an overlay may replace.
type toolchain struct {
	// root is its GOROOT, and release is like "go1.27".
	root, release string
}

// releasePattern finds the release in any GOVERSION, also in that of a development build.
var releasePattern = regexp.MustCompile(`go\d+\.\d+`)

// findToolchain returns the toolchain that builds the module in dir.
func findToolchain(ctx context.Context, dir string) (toolchain, error) {
	cmd := exec.CommandContext(ctx, "go", "env", "-json", "GOROOT", "GOVERSION", "GOMODCACHE")
	cmd.Dir = dir
	out, err := cmd.Output()
	if err != nil {
		return toolchain{}, fmt.Errorf("a schedule needs the go command: %w", err)
	}
	var env struct{ GOROOT, GOVERSION, GOMODCACHE string }
	if err := json.Unmarshal(out, &env); err != nil {
		return toolchain{}, fmt.Errorf("reading the output of go env: %w", err)
	}
	t := toolchain{root: env.GOROOT, release: releasePattern.FindString(env.GOVERSION)}
	downloaded := env.GOMODCACHE != "" && strings.HasPrefix(t.root, env.GOMODCACHE)
	if !downloaded {
		return t, nil
	}
	// The go command keeps the toolchains that it downloads in the module cache, and refuses an
	// overlay for any path below that.
	if t.root, err = linkFromUserCache(t.root); err != nil {
		return toolchain{}, fmt.Errorf("a schedule needs a link to the downloaded toolchain: %w; install %s instead", err, env.GOVERSION)
	}
	return t, nil
}

// linkFromUserCache returns a symbolic link to a directory. The link has the same path each time,
// since the keys of the build cache contain that path.
func linkFromUserCache(target string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "holdfast")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	link := filepath.Join(dir, fmt.Sprintf("toolchain-%.8x", sha256.Sum256([]byte(target))))
	if err := os.Symlink(target, link); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	return link, nil
}
