package rafttest

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cockroachdb/datadriven"
)

// Script runs the commands of a golden script (see doc.go) on one Cluster.
type Script struct {
	cluster *Cluster
}

// Cluster returns the cluster of the script, which is nil before add-replicas.
func (s *Script) Cluster() *Cluster { return s.cluster }

// commands is the whole language.
var commands = map[string]func(*Script, *args) error{
	"add-replicas": addReplicas,
	"tick":         tick,
	"run":          runFor,
	"campaign":     campaign,
	"propose":      propose,
	"read":         read,
	"transfer":     transfer,
	"wake":         wake,
	"suspect":      suspect,
	"change":       change,
	"compact":      compact,
	"snapshot":     snapshot,
	"deliver":      deliver,
	"drop":         drop,
	"mail":         mail,
	"disk":         disk,
	"persist":      persist,
	"crash":        crash,
	"restart":      restart,
	"reset":        reset,
	"fetch":        fetch,
	"isolate":      isolate,
	"heal":         heal,
	"stabilize":    stabilize,
	"status":       status,
	"log":          showLog,
}

// Run executes one command and returns the resulting events. An error reports a mistake in the
// script, or a violated invariant, with the events so far.
func (s *Script) Run(d *datadriven.TestData) (string, error) {
	run, ok := commands[d.Cmd]
	if !ok {
		return "", fmt.Errorf("%s: unknown command %q", d.Pos, d.Cmd)
	}
	if s.cluster == nil && d.Cmd != "add-replicas" {
		return "", fmt.Errorf("%s: %s before add-replicas", d.Pos, d.Cmd)
	}
	a := parse(d)
	quiet := a.flag("quiet")
	err := run(s, a)
	if err = errors.Join(err, a.problems()); err != nil {
		return "", fmt.Errorf("%s: %s: %w", d.Pos, d.Cmd, err)
	}
	text := s.cluster.Trace()
	if err := s.cluster.Err(); err != nil {
		return text, fmt.Errorf("%s: %s: %s%w\n%s", d.Pos, d.Cmd, violation, err, text)
	}
	if quiet || strings.TrimSpace(text) == "" {
		text = "ok\n"
	}
	return text, nil
}
