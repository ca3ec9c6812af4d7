package build

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/peer"
)

// release is the version of builds without one.
const release = "0.1.0-dev"

// stamped and stampedCommit are set by the linker (-ldflags "-X PACKAGE.stamped=v1.2.3"), as in
// `make dist`. They take precedence over what the go command has recorded.
var stamped, stampedCommit string

// Info describes the program.
type Info struct {
	Version  string  `json:"version"`
	Commit   string  `json:"commit,omitempty"`
	Modified bool    `json:"modified,omitempty"`
	Go       string  `json:"go"`
	Platform string  `json:"platform"`
	Formats  Formats `json:"formats"`
}

// Formats are the versions of the data and network formats.
type Formats struct {
	DataDirectory int `json:"data_directory"`
	PeerProtocol  int `json:"peer_protocol"`
	History       int `json:"history"`
}

// Read returns the description of the running program.
func Read() Info {
	b, ok := debug.ReadBuildInfo()
	if !ok {
		b = &debug.BuildInfo{}
	}
	return describe(b, stamped, stampedCommit)
}

// describe combines the stamps with what the go command has recorded. `go install` records the
// version of the module, and `go build` in a clone records the commit, and derives a version
// from it.
func describe(b *debug.BuildInfo, version, commit string) Info {
	i := Info{
		Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH,
		Formats: Formats{DataDirectory: datadir.IdentityFormat, PeerProtocol: peer.Protocol, History: history.Version},
	}
	if b.Main.Version != "(devel)" {
		version = cmp.Or(version, b.Main.Version)
	}
	for _, s := range b.Settings {
		switch s.Key {
		case "vcs.revision":
			commit = cmp.Or(commit, s.Value)
		case "vcs.modified":
			i.Modified = s.Value == "true"
		}
	}
	i.Version, i.Commit = cmp.Or(version, release), commit[:min(len(commit), 12)]
	i.Modified = i.Modified || strings.HasSuffix(version, "+dirty")
	return i
}

// Version is the program's version.
func Version() string { return Read().Version }

// String is the description in two lines.
func (i Info) String() string {
	commit := ""
	if i.Commit != "" {
		commit = "commit " + i.Commit
		if i.Modified {
			commit += " with changes"
		}
		commit += ", "
	}
	return fmt.Sprintf("holdfast %s (%s%s, %s)\nformats: data directory %d, peer protocol %d, history %d",
		i.Version, commit, i.Go, i.Platform, i.Formats.DataDirectory, i.Formats.PeerProtocol, i.Formats.History)
}
