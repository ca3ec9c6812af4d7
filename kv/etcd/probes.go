package etcd

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

const stuckMessage = "the leader of the keyspace cannot commit writes"

// probe returns an error unless a linearizable read succeeds, the leader is not stuck, and the node
// is not stalled. It does not write, because a cluster that was written to cannot be restored into.
func (sp *space) probe(ctx context.Context, heedAlarms bool) error {
	if stall := sp.cfg.Service.Stall(); stall != "" {
		return status.Error(codes.Unavailable, stall)
	}
	c, err := sp.begin(ctx, &method{public: true})
	if err != nil {
		return err
	}
	r, err := c.read(ctx, &etcdpb.Query{Summary: true}, c.anyKey(auth.Data))
	switch {
	case err != nil:
		return err
	case r.Stuck:
		return status.Error(codes.Unavailable, stuckMessage)
	case r.Summaries[0].Loading:
		return failureError(etcdpb.Failure_LOADING)
	case heedAlarms && len(c.alarms(ctx, r.Summaries[0])) > 0:
		return status.Error(codes.Unavailable, "ALARM NOSPACE")
	}
	return nil
}

// serveReady serves /readyz. A full keyspace is ready, because its clients must be able to delete.
func (sp *space) serveReady(w http.ResponseWriter, r *http.Request) {
	if err := sp.probe(r.Context(), false); err != nil {
		http.Error(w, status.Convert(err).Message(), http.StatusServiceUnavailable)
		return
	}
	_, _ = io.WriteString(w, "ok\n") // the client may be gone
}

// serveHealth serves /health. With serializable=true it is a liveness probe, which must not fail
// for anything that a restart does not cure.
func (sp *space) serveHealth(w http.ResponseWriter, r *http.Request) {
	var err error
	if options := r.URL.Query(); options.Get("serializable") != "true" {
		err = sp.probe(r.Context(), !slices.Contains(options["exclude"], "NOSPACE"))
	}
	if err != nil {
		writeJSON(w, http.StatusServiceUnavailable, fmt.Appendf(nil, `{"health":"false","reason":%s}`, quote(status.Convert(err).Message())))
		return
	}
	writeJSON(w, http.StatusOK, []byte(`{"health":"true","reason":""}`))
}
