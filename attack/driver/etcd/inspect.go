package etcd

import (
	"context"
	"crypto/sha256"
	"fmt"

	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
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
	status := &etcdpb.StatusResponse{}
	if err := c.call(ctx, methodStatus, &etcdpb.Empty{}, status); err != nil {
		return false, err
	}
	return status.Leader != 0 && status.Leader == status.Header.GetMemberId(), nil
}

// Digest implements driver.Digester. It covers the revision, and all fields of all keys.
func (d *Driver) Digest(ctx context.Context, env driver.Env) (shard, digest string, err error) {
	c, err := d.connect(env)
	if err != nil {
		return "", "", err
	}
	defer c.close()
	// A member answers a linearizable read only when it has caught up.
	page := &etcdpb.RangeResponse{}
	if err := c.call(ctx, methodRange, &etcdpb.RangeRequest{Key: []byte{0}}, page); err != nil {
		return "", "", err
	}
	revision := page.Header.GetRevision()
	next := &etcdpb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Limit: digestPage, Revision: revision, Serializable: true}
	hash, keys := sha256.New(), 0
	for more := true; more; {
		err := c.call(ctx, methodRange, next, page)
		if hasCode(err, codes.ResourceExhausted) && next.Limit > 1 {
			next.Limit /= 2
			continue
		}
		if err != nil {
			return "", "", err
		}
		for _, kv := range page.Kvs {
			fmt.Fprintf(hash, "%x %x %d %d %d %d\n", kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease)
			next.Key = append(kv.Key, 0)
		}
		keys += len(page.Kvs)
		more = len(page.Kvs) > 0 && page.More
	}
	return "", fmt.Sprintf("revision %d, %d keys with the hash %.6x", revision, keys, hash.Sum(nil)), nil
}
