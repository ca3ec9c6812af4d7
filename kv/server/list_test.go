package server

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// listLayouts are clusters in which a List takes its different paths.
var listLayouts = map[string]func(*Config){
	"unsharded":   func(*Config) {},
	"one leader":  func(cfg *Config) { cfg.Partitions = 8 },
	"all leaders": func(cfg *Config) { cfg.Partitions, cfg.SpreadLeaders = 8, true },
	"key tags":    func(cfg *Config) { cfg.Partitions, cfg.SpreadLeaders, cfg.KeyTags = 8, true, true },
}

// expectedList applies a ListSpec to sorted pairs.
func expectedList(all []client.Pair, spec client.ListSpec) (want client.Result) {
	size := 0
	for i := range all {
		p := all[i]
		if spec.Reverse {
			p = all[len(all)-1-i]
		}
		if spec.KeysOnly {
			p.Value = nil
		}
		switch {
		case !bytes.HasPrefix(p.Key, spec.Prefix), bytes.Compare(p.Key, spec.From) < 0, spec.To != nil && bytes.Compare(p.Key, spec.To) >= 0:
		case spec.CountOnly:
			want.Count++
		case spec.Limit > 0 && want.Count == spec.Limit, spec.MaxBytes > 0 && size >= spec.MaxBytes:
			want.More = true
		default:
			want.Pairs, want.Count = append(want.Pairs, p), want.Count+1
			size += len(p.Key) + len(p.Value)
		}
	}
	return want
}

func TestListAgreesWithASortedMap(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	for name, tune := range listLayouts {
		runInVirtualTime(t, name, func(t *testing.T) {
			cl := startCluster(t, 3, tune).patientClient()
			rng := rand.New(rand.NewPCG(1, 2))
			key := func(i int) []byte { return fmt.Appendf(nil, "{%c}/%04d", 'a'+i/1200, i) }
			var items []client.Item
			for i := range 3600 {
				items = append(items, client.Item{Kind: client.KindPut, Key: key(i), Value: fmt.Append(nil, i)})
			}
			var all []client.Pair
			for chunk := range slices.Chunk(items, 1000) {
				written, err := cl.MultiPut(t.Context(), chunk)
				require.NoError(t, err)
				for i, it := range chunk {
					all = append(all, client.Pair{Key: it.Key, Value: it.Value, Version: written[i].Version})
				}
			}
			sometimes := func(n int) int { return rng.IntN(2) * rng.IntN(n) }
			for range 60 {
				spec := client.ListSpec{
					Prefix: key(rng.IntN(3600))[:sometimes(8)], Limit: sometimes(1 + rng.IntN(2500)), MaxBytes: sometimes(2) * rng.IntN(30000),
					Reverse: rng.IntN(2) == 0, KeysOnly: rng.IntN(3) == 0, CountOnly: rng.IntN(6) == 0,
				}
				if from := sometimes(3600); from > 0 {
					spec.From, spec.To = key(from), key(from+rng.IntN(3000))
				}
				got, err := cl.List(t.Context(), spec)
				require.NoError(t, err)
				want := expectedList(all, spec)
				require.Equal(t, []any{want.Count, want.More}, []any{got.Count, got.More}, "%+v", spec)
				require.True(t, slices.EqualFunc(want.Pairs, got.Pairs, func(a, b client.Pair) bool {
					return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) && a.Version == b.Version
				}), "%+v", spec)
			}
		})
	}
}

// tokens is the number of keys that moveTokens keeps under the prefix "token/".
const tokens = 4

// places is the number of keys between which a token moves.
const places = 7

func tokenKey(token, move int) []byte { return fmt.Appendf(nil, "token/%d/%d", move%places, token) }

// moveTokens moves tokens between keys without a pause until the test ends, and counts the moves. A
// List that is not atomic finds too many or too few, and one that can starve does not return.
func moveTokens(t *testing.T, cl *client.Client) *atomic.Int64 {
	var moves atomic.Int64
	ctx := t.Context()
	var writers sync.WaitGroup
	t.Cleanup(writers.Wait)
	for token := range tokens {
		_, err := cl.Put(ctx, tokenKey(token, 0), nil)
		require.NoError(t, err)
		writers.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				move := []client.Item{{Kind: client.KindDelete, Key: tokenKey(token, n)}, {Kind: client.KindPut, Key: tokenKey(token, n+1)}}
				if _, err := cl.Batch(ctx, move); err != nil && ctx.Err() == nil {
					t.Error(err)
					return
				}
				moves.Add(1)
			}
		})
	}
	return &moves
}

// countTokens lists the tokens of moveTokens several times.
func countTokens(t *testing.T, cl *client.Client, times int) {
	for i := range times {
		res, err := cl.List(t.Context(), client.ListSpec{Prefix: []byte("token/"), CountOnly: i%2 == 0})
		require.NoError(t, err)
		require.Equal(t, tokens, res.Count)
	}
}

// CORE-28. Parallel threads and the delays of a network each produce other races with the writes.
func TestListIsAtomicUnderConstantWrites(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	for _, name := range []string{"one leader", "all leaders"} {
		test := func(t *testing.T) {
			c := startCluster(t, 3, listLayouts[name])
			cl := c.patientClient()
			moveTokens(t, cl)
			countTokens(t, cl, 30)
			c.kill(2)
			c.start(2, false)
			countTokens(t, cl, 30)
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t)
		})
		runInVirtualTime(t, name+" in virtual time", func(t *testing.T) {
			environmentOf(t).delayLinks(2 * time.Millisecond)
			test(t)
		})
	}
}

func TestEveryNodeServesAPlainListCall(t *testing.T) {
	inVirtualTime(t, testEveryNodeServesAPlainListCall)
}

func testEveryNodeServesAPlainListCall(t *testing.T) {
	c := startCluster(t, 3, listLayouts["all leaders"])
	cl := c.patientClient()
	for _, key := range []string{"a/2", "a/1", "a/3", "b"} {
		_, err := cl.Put(t.Context(), []byte(key), bytes.Repeat([]byte(key[:1]), 1<<20))
		require.NoError(t, err)
	}
	for _, address := range c.members {
		kv := kvpb.NewKVClient(dialNode(t, address, nil))
		list := func(req *kvpb.ListRequest) (keys []string, resp *kvpb.ListResponse) {
			c.retry(func(ctx context.Context) (err error) {
				resp, err = kv.List(ctx, req)
				return err
			})
			for _, p := range resp.Pairs {
				keys = append(keys, string(p.Key))
			}
			return keys, resp
		}
		keys, resp := list(&kvpb.ListRequest{Prefix: []byte("a/"), Reverse: true, KeysOnly: true})
		require.Equal(t, []string{"a/3", "a/2", "a/1"}, keys)
		require.False(t, resp.More)
		keys, resp = list(&kvpb.ListRequest{})
		require.Equal(t, []string{"a/1", "a/2"}, keys, "the response fits in gRPC's default limit")
		require.True(t, resp.More)
		_, resp = list(&kvpb.ListRequest{From: []byte("a/2"), CountOnly: true})
		require.EqualValues(t, 3, resp.Count)
		_, err := kv.List(t.Context(), &kvpb.ListRequest{From: []byte("b"), To: []byte("a")})
		require.Equal(t, codes.InvalidArgument, status.Code(err))
	}
}

// Below feature level 8, a reader that runs next to DeleteRange sees all keys of a small range, or
// none.
func TestSmallRangeIsDeletedAtomically(t *testing.T) {
	inVirtualTime(t, testSmallRangeIsDeletedAtomically)
}

func testSmallRangeIsDeletedAtomically(t *testing.T) {
	cl := startCluster(t, 3, func(cfg *Config) {
		cfg.Partitions, cfg.SpreadLeaders, cfg.Tuning.MaxLevel = 8, true, feature.LevelBounds
	}).patientClient()
	const keys = 127
	spec := client.ListSpec{Prefix: []byte("k"), CountOnly: true}
	_, err := cl.Batch(t.Context(), putItems(numberedKeys("k", keys)))
	require.NoError(t, err)
	var deleting sync.WaitGroup
	defer deleting.Wait()
	deleting.Go(func() {
		if n, err := cl.DeleteRange(t.Context(), spec); n != keys || err != nil {
			t.Errorf("deleted %d keys: %v", n, err)
		}
	})
	for left := keys; left > 0 && !t.Failed(); {
		left = countKeys(t, cl, "k")
		require.Contains(t, []int{0, keys}, left)
	}
}
