package attack

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/template"
)

// This file has the commands that a test runs while its cluster is up.

// RunFor implements nemesis.Operator.
func (s *system) RunFor(ctx context.Context, id uint64, command string) error {
	_, err := s.output(ctx, id, command)
	if err != nil {
		fmt.Fprintln(s.clientLog, err)
	}
	return err
}

// output runs a command with the placeholders of a node.
func (s *system) output(ctx context.Context, id uint64, text string) (string, error) {
	command, err := s.scope.Command(text, int(id))
	if err != nil {
		return "", err
	}
	return s.Run(ctx, command)
}

// Upgrade implements nemesis.Operator.
func (s *system) Upgrade(id uint64, command string) error {
	commands, err := startCommands(*s.test.scope(s.Layout(), s.test.Nodes == 1), int(id), template.Restart, []string{command})
	if err != nil {
		return err
	}
	return s.Replace(id, commands)
}

// EnvOf implements nemesis.Operator.
func (s *system) EnvOf(id uint64) driver.Env {
	return s.Env(int(id)) // Clients are assigned to the nodes in turn.
}

// digester returns how the replicas are compared, or nil if they cannot be.
func (s *system) digester() func(context.Context, uint64) (shard, digest string, err error) {
	if s.test.Digest != "" {
		return func(ctx context.Context, id uint64) (string, string, error) {
			output, err := s.output(ctx, id, s.test.Digest)
			return "", strings.TrimSpace(output), err
		}
	}
	if d, ok := s.test.Client.(driver.Digester); ok {
		return func(ctx context.Context, id uint64) (string, string, error) { return d.Digest(ctx, s.EnvOf(id)) }
	}
	return nil
}

// leader asks nodes in turn. It returns 0 if none names a leader, as in an election.
func (s *system) leader(ctx context.Context, ask []uint64) (uint64, error) {
	for _, id := range ask {
		if leader := s.leaderKnownTo(ctx, id); leader != 0 {
			return leader, nil
		}
	}
	return 0, nil
}

func (s *system) leaderKnownTo(ctx context.Context, id uint64) uint64 {
	ctx, cancel := context.WithTimeout(ctx, s.test.Timeout)
	defer cancel()
	if s.test.Leader == "" {
		if leads, _ := s.test.Client.(driver.LeaderFinder).IsLeader(ctx, s.EnvOf(id)); leads { // A node may be down.
			return id
		}
		return 0
	}
	output, err := s.output(ctx, id, s.test.Leader)
	if leader := nodeNamedBy(output, s.scope); err == nil && leader != 0 {
		return leader
	}
	fmt.Fprintf(s.clientLog, "the leader command named no node for node %d\nits output: %.1000q; its error: %v\n", id, output, err)
	return 0
}

// hostPattern matches an IPv4 address, or a word.
var hostPattern = regexp.MustCompile(`[0-9]+(\.[0-9]+){3}|[A-Za-z0-9]+`)

// nodeNamedBy returns the node whose ID is the whole output, or else the first node whose address
// is in the output, or else 0. A host is known by its name or its IP address, and any other node by
// the number of a port.
func nodeNamedBy(output string, scope *template.Scope) uint64 {
	if id, err := strconv.Atoi(strings.TrimSpace(output)); err == nil && id >= 1 && id <= len(scope.Nodes) {
		return uint64(id)
	}
	if scope.Nodes[0].Host != "" {
		for _, word := range hostPattern.FindAllString(output, -1) {
			if i := slices.IndexFunc(scope.Nodes, func(n template.Node) bool { return word == n.Host || word == n.IP }); i >= 0 {
				return uint64(i + 1)
			}
		}
		return 0
	}
	for number := range strings.FieldsFuncSeq(output, func(r rune) bool { return r < '0' || r > '9' }) {
		for i, node := range scope.Nodes {
			for _, port := range node.Ports {
				if strings.HasSuffix(port.Public, ":"+number) || strings.HasSuffix(port.Listen, ":"+number) {
					return uint64(i + 1)
				}
			}
		}
	}
	return 0
}
