package dump

import (
	"context"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
)

// warnOfOpenPort says if anybody will be able to read the keys that are imported into a keyspace.
// etcd may have required certificates, which its snapshot does not record.
func (s *commands) warnOfOpenPort(ctx context.Context, conn *connect.Options, keyspace string) error {
	ctx, err := connect.WithTLS(ctx, conn.TLSDir, conn.TokenFile, false)
	if err != nil {
		return err
	}
	for _, warning := range nodestatus.OpenPortWarnings(nodestatus.QueryAll(ctx, conn.Endpoints), keyspace) {
		s.streams.Talk("warning: %s", warning)
	}
	return nil
}
