package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// release identifies what is being built.
type release struct {
	// version is a semantic version with a leading v.
	version string
	// commit is empty for sources without a repository.
	commit string
	// time is the modification time of all files (DIST-1).
	time time.Time
}

// identify describes the source tree at root. If version is empty, it is derived from the commit.
// SOURCE_DATE_EPOCH overrides the time of the commit.
func identify(root, version string) (release, error) {
	if version != "" {
		version = "v" + strings.TrimPrefix(version, "v")
		if semver.Canonical(version)+semver.Build(version) != version {
			return release{}, fmt.Errorf("VERSION must be a semantic version such as v1.2.3 or v1.2.3-rc.1, got %q", version)
		}
	}
	epoch := os.Getenv("SOURCE_DATE_EPOCH")
	head, err := git(root, "log", "-1", "--no-show-signature", "--format=%H %ct")
	if err != nil && (version == "" || epoch == "") {
		return release{}, fmt.Errorf("without a git repository, set VERSION and SOURCE_DATE_EPOCH: %w", err)
	}
	commit, committed, _ := strings.Cut(head, " ")
	r := release{version: version, commit: commit}
	if r.time, err = parseEpoch(cmp.Or(epoch, committed)); err != nil {
		return release{}, fmt.Errorf("SOURCE_DATE_EPOCH must be a number of seconds: %w", err)
	}
	if version == "" {
		r.version, err = commitVersion(root, commit, committed)
	}
	return r, err
}

func parseEpoch(seconds string) (time.Time, error) {
	n, err := strconv.ParseInt(seconds, 10, 64)
	return time.Unix(n, 0).UTC(), err
}

// commitVersion returns the version that the go command gives a commit: its tag, or a
// pseudo-version that sorts after the tags of its ancestors. Uncommitted changes add "+dirty".
func commitVersion(root, commit, committed string) (string, error) {
	version, err := highestTag(root, "--points-at")
	if err != nil {
		return "", err
	}
	if version == "" {
		older, err := highestTag(root, "--merged")
		if err != nil {
			return "", err
		}
		at, err := parseEpoch(committed)
		if err != nil {
			return "", err
		}
		version = module.PseudoVersion(semver.Major(older), older, at, commit[:12])
	}
	changes, err := git(root, "status", "--porcelain")
	if changes != "" {
		version += "+dirty"
	}
	return version, err
}

// highestTag returns the highest version among the tags that have the given relation to HEAD.
func highestTag(root, relation string) (highest string, err error) {
	tags, err := git(root, "tag", relation, "HEAD")
	for tag := range strings.FieldsSeq(tags) {
		if semver.Canonical(tag) == tag && semver.Compare(tag, highest) > 0 {
			highest = tag
		}
	}
	return highest, err
}

// packageVersion returns the version for dpkg and rpm. They reserve the hyphen, and need a tilde to
// sort a prerelease before its release.
func (r release) packageVersion() string {
	core := strings.TrimSuffix(r.version[1:], semver.Build(r.version))
	return strings.ReplaceAll(strings.Replace(core, "-", "~", 1)+semver.Build(r.version), "-", ".")
}

func git(dir string, args ...string) (string, error) {
	out, err := output(dir, nil, "git", args...)
	return strings.TrimSpace(string(out)), err
}

// output runs a program in dir with additional environment variables, and returns its output.
func output(dir string, env []string, program string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.Output()
	if err != nil {
		return out, fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return out, nil
}
