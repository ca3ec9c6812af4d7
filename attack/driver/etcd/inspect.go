package etcd

import (
	"context"
	"crypto/sha256"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfastdb/holdfast/attack/driver"
)

// digestPage is the number of keys in one read of a digest, unless their values are too large.
const digestPage = 2048

// IsLeader implements driver.LeaderFinder.
func (d *Driver) IsLeader(ctx context.Context, env driver.Env) (bool, error) {
	c, err := d.connect(env)
	if err != nil {
		return false, err
	}
	defer c.close()
	response, err := c.call(ctx, methodStatus, nil)
	if err != nil {
		return false, err
	}
	leader := response.get(statusResponseLeader).integer
	return leader != 0 && leader == inHeader(response, headerMemberID), nil
}

// Digest implements driver.Digester. It covers the revision, and all fields of all keys.
func (d *Driver) Digest(ctx context.Context, env driver.Env) (shard, digest string, err error) {
	c, err := d.connect(env)
	if err != nil {
		return "", "", err
	}
	defer c.close()
	// A member answers a linearizable read only when it has caught up.
	response, err := c.call(ctx, methodRange, message{}.text(rangeKey, "\x00"))
	if err != nil {
		return "", "", err
	}
	revision := inHeader(response, headerRevision)
	hash, keys, limit := sha256.New(), 0, int64(digestPage)
	for from, more := "\x00", true; more; {
		page := message{}.text(rangeKey, from).text(rangeEnd, "\x00").integer(rangeLimit, limit)
		response, err := c.call(ctx, methodRange, page.integer(rangeRevision, revision).integer(rangeSerializable, 1))
		if hasCode(err, codes.ResourceExhausted) && limit > 1 {
			limit /= 2
			continue
		}
		if err != nil {
			return "", "", err
		}
		kvs := response.all(rangeResponseKVs)
		for _, encoded := range kvs {
			kv, err := encoded.decode()
			if err != nil {
				return "", "", err
			}
			fmt.Fprintf(hash, "%x\n", []byte(encoded))
			from = string(kv.get(kvKey).bytes) + "\x00"
		}
		keys += len(kvs)
		more = len(kvs) > 0 && response.get(rangeResponseMore).integer != 0
	}
	return "", fmt.Sprintf("revision %d, %d keys with the hash %.6x", revision, keys, hash.Sum(nil)), nil
}

// inHeader returns a field of the header of a response, or 0.
func inHeader(response fields, field protowire.Number) int64 {
	header, _ := response.get(responseHeader).bytes.decode()
	return header.get(field).integer
}
