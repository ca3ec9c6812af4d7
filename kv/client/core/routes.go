package core

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// routes holds the newest routing table, and decides when to fetch another one.
type routes struct {
	cfg *Config

	table
	// known is set once there is a table, or if the configuration says that the cluster is
	// unsharded.
	known bool

	// request is the request for the table that is in progress, if any. requestedAt is when the
	// latest request started.
	request     *op
	requestedAt env.Instant
	// newerVersion is a higher table version that a response has mentioned, or 0. newerAt is the
	// endpoint that sent that response, or -1.
	newerVersion uint64
	newerAt      int
	// stalled is set if an operation has failed to make progress since the latest request, which
	// suggests that the table is out of date.
	stalled bool
}

// refreshAt returns when to fetch the table again (CORE-12).
func (r *routes) refreshAt() env.Instant {
	switch {
	case !r.known || r.request != nil:
	case r.newerVersion > r.version:
		return r.requestedAt.Add(r.cfg.RetryBackoffMax)
	case r.stalled && r.sharded():
		return r.requestedAt.Add(silenceTimeouts * r.cfg.AttemptTimeout)
	}
	return env.Never
}

// noteVersion records the table version that a response from ep mentions.
func (r *routes) noteVersion(ep int, version uint64) {
	if r.cfg.Sharded && version > max(r.version, r.newerVersion) {
		r.newerVersion, r.newerAt = version, ep
	}
}

// parse returns the table in a response, or a message that explains why there is none.
func (r *routes) parse(resp *kvpb.Response) (table, string) {
	switch {
	case resp.Code == kvpb.Code_OK:
		return readTable(resp.Table)
	case resp.Code == kvpb.Code_INVALID && resp.RejectionReason() == kvpb.Reason_UNSUPPORTED_REQUEST && !r.known:
		return table{}, "" // the node predates routing tables, so its cluster is unsharded
	case resp.Message == "":
		return table{}, resp.Code.String()
	}
	return table{}, resp.Message
}

// install makes t the current table, and reports whether it did. It ignores an older table, which
// comes from a node that lags behind (CORE-13).
func (r *routes) install(t *table) bool {
	if r.known {
		if r.cluster == 0 {
			r.cluster = t.cluster // the first table came from a node that predates cluster IDs
		}
		t.cluster = r.cluster
		if t.version < r.version {
			return false
		}
		t.keepNewerPlacements(&r.table)
	}
	r.table, r.known = *t, true
	return true
}
