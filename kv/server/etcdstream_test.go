package server

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// Goal: as in etcd, the response that completes a RangeStream has keys. Method: every limit, with
// pages that end for their keys or for their bytes, and ranges that end with deleted keys.
func TestRangeStreamEndsWithAKey(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const keys, deleted, pageKeys = 24, 9, 4
		c, _ := storeCluster(t, 1, func(cfg *Config) {
			withKeyspaces(cfg)
			cfg.Tuning.Etcd.Page = pageKeys
		})
		a := c.etcdClient(1, "a", nil)
		var full int64
		for i := range keys + deleted {
			value := ""
			if i == 13 || i == 14 { // Each of these fills a page.
				value = strings.Repeat("v", 1<<20)
			}
			full = etcdPut(t, a, putRequest(fmt.Sprintf("%02d", i), value))
		}
		tail := &etcdpb.DeleteRangeRequest{Key: fmt.Append(nil, keys), RangeEnd: []byte{0}}
		require.NoError(t, a.Call(t.Context(), etcdtest.DeleteRange, tail, &etcdpb.DeleteRangeResponse{}))

		for _, revision := range []int64{0, full - deleted} {
			for limit := range int64(keys + 2) {
				req := everything()
				req.Limit = limit
				req.Revision = revision
				next := must(a.Open(t.Context(), etcdtest.RangeStream, req))
				streamed := &etcdpb.RangeResponse{}
				for streamed.Header == nil {
					part := &etcdpb.RangeStreamResponse{}
					require.NoError(t, next(part))
					require.NotEmpty(t, part.RangeResponse.Kvs, "limit %d at revision %d", limit, revision)
					proto.Merge(streamed, part.RangeResponse)
				}
				require.Equal(t, io.EOF, next(&etcdpb.RangeStreamResponse{}))
				whole := &etcdpb.RangeResponse{}
				require.NoError(t, a.Call(t.Context(), etcdtest.Range, req, whole))
				require.True(t, proto.Equal(whole, streamed), "limit %d at revision %d", limit, revision)
			}
		}
	})
}
