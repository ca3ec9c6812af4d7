package client

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/kv/versions"
)

// RaiseVersions makes the versions and fencing tokens of all later writes exceed those that other
// clusters have assigned so far. Call it before you copy data from an old cluster into this one
// with ordinary writes; Restore does the same automatically. newest is the highest known version of
// the old cluster, or 0 if none is known.
//
// Versions continue from the wall clock in microseconds since 1970 or, if that is not above newest,
// from far above newest. Existing keys keep their versions. The cluster may be in use, and the call
// may be interrupted and repeated.
//
// RaiseVersions returns ErrInvalid below feature level 7, and ErrAccessDenied unless the client may
// read and write all keys.
func (c *Client) RaiseVersions(ctx context.Context, newest uint64) error {
	r := c.newRestore(0, "raise versions", "repeat the call, which is safe")
	if _, err := r.request(ctx, r.core.Table()); err != nil {
		return err
	}
	return r.all(ctx, r.core.RaiseVersions(versions.Floor(newest, time.Now())))
}
