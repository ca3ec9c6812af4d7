package config

import (
	"cmp"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
)

// dataFlag names the data directory.
const dataFlag = "data"

// paths are the flags that name a file or a directory, in any command in which they take a string.
var paths = []string{
	FileFlag, dataFlag, "tls-dir", "token-file", "dir", "ca-dir", "file", "metrics-file", "resume", "plan",
	"record", "report", "pictures", "out", "keep", "known", "root", "bin",
}

// Path expands a leading ~ or ~USER, $NAME and ${NAME} in a path, and $$ to $ (CFG-8).
func (r *Reader) Path(text string) (string, error) { return r.path(text, false) }

func (r *Reader) path(text string, data bool) (string, error) {
	expanded, err := r.expand(text)
	switch {
	case err == nil && expanded == text:
		return text, nil
	case exists(text):
		literal, _ := filepath.Abs(text)
		if data && err == nil && exists(expanded) {
			return "", fmt.Errorf("both %s and %s exist: name the one that has the data by its absolute path", literal, expanded)
		}
		if !filepath.IsAbs(text) {
			r.Warn(fmt.Sprintf("%s is not expanded, because %s exists: write that path, or move it", text, literal))
		}
		return text, nil
	case err != nil && strings.Contains(filepath.Dir(text), "$") && !strings.Contains(filepath.Base(text), "$") && exists(filepath.Dir(text)):
		return text, nil // a new file in a directory with such a name
	case err == nil && data && !exists(expanded) && !filepath.IsAbs(text):
		return expanded, r.checkNewData(text, expanded)
	}
	return expanded, err
}

// checkNewData is called before a data directory is created under its expanded name. An earlier
// version would have created it below its working directory, which may have been another one.
func (r *Reader) checkNewData(text, expanded string) error {
	home, _ := r.home("")
	for _, dir := range []string{home, string(filepath.Separator), ".."} {
		if literal, _ := filepath.Abs(filepath.Join(dir, text)); exists(literal) {
			return fmt.Errorf("%s does not exist, but %s does: name the one that you mean by its absolute path", expanded, literal)
		}
	}
	r.Warn(fmt.Sprintf("the data directory %s does not exist yet; if an earlier version ran with this setting, its data is in %q below the directory in which it was started",
		expanded, text))
	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

var (
	// tilde matches the user's name in a path that begins with a home directory.
	tilde = regexp.MustCompile(`^~([\w.@-]*)(?:[/\\]|$)`)
	// variable also matches forms such as ${NAME:-default} and $(NAME), so that they are rejected.
	variable = regexp.MustCompile(`\$(\$|[A-Za-z_]\w*|\{[^}]*\}?|\([^)]*\))`)
)

func (r *Reader) expand(text string) (string, error) {
	// Docker's --env-file keeps the quotes around a value.
	if n := len(text); n > 2 && text[0] == text[n-1] && (text[0] == '"' || text[0] == '\'') {
		text = text[1 : n-1]
	}
	var home string
	var err error
	if m := tilde.FindStringSubmatch(text); m != nil {
		home, err = r.home(m[1])
		text = text[1+len(m[1]):]
	}
	text = variable.ReplaceAllStringFunc(text, func(reference string) string {
		if reference == "$$" {
			return "$"
		}
		value, _ := r.LookupEnv(strings.Trim(reference, "${}"))
		if value == "" {
			err = cmp.Or(err, fmt.Errorf("%s is not an environment variable with a value: set it, or write $$ for a dollar sign", reference))
		}
		return value
	})
	return home + text, err
}

// home returns the home directory of a user, or of the current user if the name is empty.
func (r *Reader) home(name string) (string, error) {
	if home, _ := r.LookupEnv("HOME"); name == "" && home != "" {
		return home, nil
	}
	u, err := user.Current()
	if name != "" {
		u, err = user.Lookup(name)
	}
	if err != nil || u.HomeDir == "" {
		return "", fmt.Errorf("the home directory ~%s is not known: write an absolute path, or ./~%[1]s for a file with that name", name)
	}
	return u.HomeDir, nil
}
