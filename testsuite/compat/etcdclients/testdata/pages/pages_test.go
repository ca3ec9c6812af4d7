package etcd3

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/apis/example"
	"k8s.io/apiserver/pkg/storage"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/apiserver/pkg/storage/value/encrypt/identity"
)

// Holdfast reads a range in pages of its own, which end after 8,192 keys or 1 MiB, and in steps of
// 16 to 512 keys. It splits a single page after 10 keys. Each list begins with a node that has not
// counted its keys, so that the count takes further pages.
func TestPagesEndOnHoldfastsBoundaries(t *testing.T) {
	for _, c := range []struct {
		objects, bytes int
		limits         []int64
	}{
		{objects: 17_000, limits: []int64{500, 512, 8191, 8192, 8193, 16_384, 17_000, 0}},
		{objects: 40, bytes: 128 << 10, limits: []int64{7, 8, 9, 10, 11, 16, 40}},
		{objects: 3, bytes: 1 << 20, limits: []int64{1, 2, 3}},
	} {
		for _, limit := range c.limits {
			t.Run(fmt.Sprintf("%d of %d", limit, c.objects), func(t *testing.T) { listInPages(t, c.objects, c.bytes, limit) })
		}
	}
}

func listInPages(t *testing.T, objects, bytes int, limit int64) {
	ctx, store, client := testSetup(t, withTransformer(identity.NewEncryptCheckTransformer()))
	nameOf := func(i int) string { return fmt.Sprintf("%05d", i) }
	var puts []clientv3.Op
	var revision int64
	for i := range objects {
		meta := metav1.ObjectMeta{Name: nameOf(i), Annotations: map[string]string{"a": strings.Repeat("x", bytes)}}
		encoded, err := runtime.Encode(store.codec, &example.Pod{ObjectMeta: meta})
		require.NoError(t, err)
		puts = append(puts, clientv3.OpPut("/pods/"+meta.Name, string(encoded)))
		if bytes > 0 || len(puts) == 128 || i == objects-1 {
			resp, err := client.Txn(ctx).Then(puts...).Commit()
			require.NoError(t, err)
			revision = resp.Header.Revision
			puts = nil
		}
	}

	opts := storage.ListOptions{Recursive: true, Predicate: storage.Everything}
	opts.Predicate.Limit = limit
	for listed := 0; listed < objects; {
		page := &example.PodList{}
		require.NoError(t, store.GetList(ctx, "/pods/", opts, page))
		require.EqualValues(t, 1, client.KV.(*storagetesting.KVRecorder).GetStreamReadsAndReset(), "the list has not used RangeStream")
		require.Equal(t, fmt.Sprint(revision), page.ResourceVersion)
		for _, pod := range page.Items {
			require.Equal(t, nameOf(listed), pod.Name)
			listed++
		}
		if listed == objects {
			require.Empty(t, page.Continue)
			break
		}
		require.Len(t, page.Items, int(limit))
		require.Equal(t, new(int64(objects-listed)), page.RemainingItemCount)
		opts.Predicate.Continue = page.Continue
	}
}
