package serve

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/server"
)

// maxID is the largest id of a node.
const maxID = 1<<32 - 1

// checkNode checks the settings that identify the node.
func (o *options) checkNode(members map[env.NodeID]string) error {
	known := members[env.NodeID(o.id)] != ""
	switch {
	case o.id == 0:
		return exit.Usagef("use --id 1 for the first node, --id 2 for the second, and so on", "--id is missing")
	case o.data == "":
		return exit.Usagef("use a separate directory for each node, e.g. --data ./data/1", "--data is missing")
	case o.cluster == "":
		return exit.Usagef("use the same name on all nodes, e.g. --cluster mine", "--cluster is empty")
	case !known && o.listen == "" && o.advertise == "":
		return exit.Usagef(fmt.Sprintf("set --listen HOST:PORT, add %d=HOST:PORT to --peers, or correct --id", o.id),
			"node %d is not in --peers, and --listen is not set", o.id)
	case o.tlsOptional && o.tlsDir == "":
		return exit.Usagef("set --tls-dir, or omit it", "--tls-optional needs --tls-dir")
	case o.insecure && o.tlsDir != "":
		return exit.Usagef("omit one of them; --tls-optional temporarily accepts clients with and without TLS", "--insecure contradicts --tls-dir")
	case o.fresh != freshAuto && o.fresh != freshYes && o.fresh != freshNo:
		return exit.Usagef("use --new=yes, --new=no or --new=auto", "invalid --new %q", o.fresh)
	}
	return cmp.Or(exit.CheckRange("--id", o.id, 1, maxID, "number the nodes from 1"), checkListen("--listen", o.listen), o.checkAdvertise(), checkListen("--metrics-addr", o.metrics),
		o.checkRedis())
}

func (o *options) checkRedis() error {
	return CheckRedis(o.redis, o.tlsDir != "", o.insecure, LoopbackOnly+otherProtection)
}

// otherProtection continues the advice to use a loopback address.
const otherProtection = ", or --tls-dir, or --insecure to accept unauthenticated clients"

// LoopbackOnly is the advice for a Redis address that would be exposed without TLS.
const LoopbackOnly = "use a loopback address, e.g. --redis-listen 127.0.0.1:6379"

// CheckRedis rejects a Redis address that is invalid, or exposed without TLS. next is the advice in
// the error.
func CheckRedis(address string, closed, insecure bool, next string) error {
	if err := checkListen("--"+RedisFlag, address); err != nil {
		return err
	}
	if err := server.CheckRedisAddress(address, closed, insecure); err != nil {
		return clientAddressError(RedisFlag, err, next)
	}
	return nil
}

// checkListen rejects an invalid listen address. The host may be omitted.
func checkListen(flag, address string) error {
	if address == "" {
		return nil
	}
	_, port, err := net.SplitHostPort(address)
	if err == nil {
		_, err = net.LookupPort("tcp", port)
	}
	if err != nil {
		return exit.Usagef("example: "+flag+" 127.0.0.1:7001", "%s %q is not of the form HOST:PORT", flag, address)
	}
	return nil
}

// checkTiming validates the timeouts and clock rates that nodes rely on.
func (o *options) checkTiming() error {
	standard := node.DefaultConfig()
	heartbeat, election := cmp.Or(o.heartbeat, standard.HeartbeatInterval), cmp.Or(o.election, standard.ElectionTimeout)
	defaults := fmt.Sprintf("the defaults are --heartbeat %v and --election-timeout %v; raise both for a slow network",
		standard.HeartbeatInterval, standard.ElectionTimeout)
	switch {
	case heartbeat < 0:
		return exit.Usagef(defaults, "--heartbeat must be positive, got %v", heartbeat)
	case election < 2*heartbeat || election > maxElection:
		return exit.Usagef(defaults, "--election-timeout must be at least twice the --heartbeat (%v) and at most %v, got %v", heartbeat, maxElection, election)
	}
	return exit.CheckRange("--max-clock-drift", o.drift, 0, maxDrift, "a quartz clock is off by less than 200 ppm, and by up to 500 more while NTP corrects it")
}

// parsePeers reads ID=HOST:PORT pairs.
func parsePeers(pairs []string) (map[env.NodeID]string, error) {
	const next = "example: --peers 1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003"
	members := make(map[env.NodeID]string, len(pairs))
	for _, pair := range pairs {
		name, address, found := strings.Cut(strings.TrimSpace(pair), "=")
		id, err := strconv.ParseUint(name, 10, 64)
		if !found || err != nil || id == 0 || id > maxID {
			return nil, exit.Usagef(next, "--peers: %q is not of the form ID=HOST:PORT with an ID from 1", pair)
		}
		if err := connect.CheckAddress(address); err != nil {
			return nil, exit.Usagef(next, "--peers: node %d: %w", id, err)
		}
		for other, at := range members {
			if at == address {
				return nil, exit.Usagef(next, "--peers: nodes %d and %d have the same address %s", other, id, address)
			}
		}
		if members[env.NodeID(id)] != "" {
			return nil, exit.Usagef(next, "--peers: duplicate node %d", id)
		}
		members[env.NodeID(id)] = address
	}
	return members, nil
}

// Logger returns the log of a node.
func Logger(w io.Writer, format, level string) (*slog.Logger, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, exit.Usagef("use debug, info, warn or error", "invalid --log-level %q", level)
	}
	opts := &slog.HandlerOptions{Level: l}
	switch format {
	case "text":
		return slog.New(slog.NewTextHandler(w, opts)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(w, opts)), nil
	}
	return nil, exit.Usagef("use text or json", "invalid --log-format %q", format)
}
