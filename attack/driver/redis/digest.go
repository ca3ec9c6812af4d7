package redis

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfastdb/holdfast/attack/driver"
)

var errOnlySentinel = errors.New("the node has a sentinel, but no server")

// Digest implements driver.Digester. In the mode plain, the final reads already go to each node.
func (d *Driver) Digest(ctx context.Context, env driver.Env) (shard, digest string, err error) {
	if !d.routes() {
		return "", "", errors.ErrUnsupported
	}
	if env.Dial, err = d.TLS.Dialer(env); err != nil {
		return "", "", err
	}
	r := newRouter(d, env)
	defer r.close()
	server, shard, err := r.ownServer(ctx)
	if errors.Is(err, errOnlySentinel) {
		return fmt.Sprint("sentinel ", env.Node.ID), "no data", nil
	}
	if err != nil {
		return "", "", err
	}
	info, err := server.call(ctx, typeBulk, "INFO", "replication")
	if err != nil {
		return "", "", err
	}
	if strings.Contains(info.text, "master_link_status:down") {
		return "", "", errors.New("the replica is not connected to its primary")
	}
	digest, err = digestKeys(ctx, server)
	return shard, digest, err
}

// ownServer connects to the server on the client's own node. In a cluster it also returns the ID of
// that server's primary.
func (r *router) ownServer(ctx context.Context) (server *conn, primary string, err error) {
	if r.settings.Mode == Sentinel {
		if err := r.refresh(ctx); err != nil {
			return nil, "", err
		}
		// Only the port of the sentinels is a setting. The primary shows the name of the other port.
		_, port := r.env.NodeAt(r.primaries[0].address)
		server, err = r.connect(ctx, r.env.Node.Addresses[port])
		if errors.Is(err, syscall.ECONNREFUSED) {
			err = errOnlySentinel
		}
		return server, "", err
	}
	if server, err = r.connect(ctx, r.home); err != nil {
		return nil, "", err
	}
	if _, err := server.call(ctx, typeStatus, "READONLY"); err != nil {
		return nil, "", err
	}
	nodes, err := server.call(ctx, typeBulk, "CLUSTER", "NODES")
	if err != nil {
		return nil, "", err
	}
	for line := range strings.Lines(nodes.text) {
		// The fields are the ID, the address, the flags, and the primary's ID or "-".
		if fields := strings.Fields(line); len(fields) > 3 && strings.Contains(fields[2], "myself") {
			if fields[3] == "-" {
				return server, fields[0], nil
			}
			return server, fields[3], nil
		}
	}
	return nil, "", errors.New("CLUSTER NODES does not list the node itself")
}

// digestKeys hashes the keys of a server, with the values of the types that workloads use.
func digestKeys(ctx context.Context, server *conn) (string, error) {
	listed, err := server.call(ctx, typeArray, "KEYS", "*")
	if err != nil {
		return "", err
	}
	keys, err := listed.strings()
	if err != nil {
		return "", err
	}
	slices.Sort(keys)
	hash := sha256.New()
	for batch := range slices.Chunk(keys, 50) {
		var commands []command
		for _, key := range batch {
			// Two of the three fail with WRONGTYPE, which saves a round trip for the type.
			commands = append(commands, command{"SMEMBERS", key}, command{"LRANGE", key, "0", "-1"}, command{"GET", key})
		}
		replies, err := server.exchange(ctx, commands...)
		if err != nil {
			return "", err
		}
		for i, r := range replies {
			if r.kind == typeError && !strings.HasPrefix(r.text, "WRONGTYPE") {
				return "", serverError(r.text)
			}
			elements, _ := r.strings() // A string has none.
			if commands[i][0] == "SMEMBERS" {
				slices.Sort(elements)
			}
			fmt.Fprintf(hash, "%q %q %q\n", commands[i], r.text, elements)
		}
	}
	return fmt.Sprintf("%d keys with the hash %.6x", len(keys), hash.Sum(nil)), nil
}
