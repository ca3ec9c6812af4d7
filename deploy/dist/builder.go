package main

import (
	"fmt"
	"os"
	"path/filepath"
)

const (
	modulePath     = "github.com/holdfastdb/holdfast"
	programPackage = modulePath + "/cmd/holdfast"
)

// builder compiles the program, and collects the files that are shipped with it.
type builder struct {
	*options
	release release
	// work is a temporary directory.
	work string
}

// goEnv returns the environment of the go command. It overrides the settings of this machine that
// would change the program (DIST-1). Without cgo, the program is linked statically.
func (b *builder) goEnv(p platform) []string {
	env := []string{"GOOS=" + p.os, "GOARCH=" + p.arch}
	if b.ambient {
		return env
	}
	return append(env, "CGO_ENABLED=0", "GOFLAGS=-trimpath", "GOWORK=off", "GOAMD64=v1", "GOARM64=v8.0", "GOFIPS140=off")
}

// program compiles the program for a platform, once, and returns its path.
func (b *builder) program(p platform) (string, error) {
	path := filepath.Join(b.work, "holdfast-"+p.os+"-"+p.arch)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	fmt.Fprintf(b.log, "building holdfast %s for %s\n", b.release.version, p)
	const stamp = " -X " + programPackage + "/internal/build."
	ldflags := "-ldflags=-s -w" + stamp + "stamped=" + b.release.version + stamp + "stampedCommit=" + b.release.commit
	_, err := output(b.root, b.goEnv(p), "go", "build", "-buildvcs=false", ldflags, "-o", path, programPackage)
	return path, err
}

// generate runs the program for this machine, without the user's settings, and returns its output.
func (b *builder) generate(args ...string) ([]byte, error) {
	program, err := b.program(host)
	if err != nil {
		return nil, err
	}
	env := []string{"HOLDFAST_CONFIG=", "HOLDFAST_OUTPUT=", "TZ=UTC", fmt.Sprint("SOURCE_DATE_EPOCH=", b.release.time.Unix())}
	return output(b.work, env, program, args...)
}
