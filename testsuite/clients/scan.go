package clients

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/clients/ledger"
)

// One in repeatEvery pages of a scan is discarded and requested again with the same cursor, as an
// application does whose response was lost.
const repeatEvery = 5

// scan reads all keys with op.Prefix on a front end that s chooses. The reply has the pairs of all
// pages.
func (a *actor) scan(ctx context.Context, s *rand.Rand, op client.Op) reply {
	var got reply
	call := a.run.ledger.Now()
	front := a.pick(s)
	store, isStore := front.(storeFront)
	switch f, isRedis := front.(redisFront); {
	case isStore && !op.Stale:
		got = a.observe(store, &op, func() reply { return store.scanKeys(ctx, s, &op) })
	case isRedis && !op.Stale && !bytes.ContainsAny(op.Prefix, `*?[\`):
		got = a.observe(f, &op, func() reply { return f.scanKeys(ctx, s, &op) })
	case s.IntN(2) == 0:
		got = a.iterate(ctx, op)
	default:
		got = a.scanPages(ctx, s, op)
	}
	seen := map[string]bool{}
	for _, p := range got.Pairs {
		if seen[string(p.Key)] || !bytes.HasPrefix(p.Key, op.Prefix) {
			a.run.violate(OracleScans, "keys", "client %d: a scan of %q returned %q twice, or without that prefix", a.number, op.Prefix, p.Key)
		}
		seen[string(p.Key)] = true
	}
	if got.err == nil {
		a.run.ledger.Add(ledger.Read{
			By: fmt.Sprintf("a scan of client %d", a.number), Call: call, Return: a.run.ledger.Now(), States: statesOf(got.Pairs),
			Stale: op.Stale, Complete: true, Prefix: string(op.Prefix),
		})
	}
	return got
}

// scanAll reads all keys and their versions with the Go client. It has no timeout of its own, since
// small pages make it take a round trip for each key.
func (a *actor) scanAll(ctx context.Context, s *rand.Rand) reply {
	return a.scanPages(ctx, s, client.Op{Kind: client.KindScan})
}

// iterate scans with Client.Scan.
func (a *actor) iterate(ctx context.Context, op client.Op) reply {
	f := goFront{a}
	return a.observe(f, &op, func() reply {
		var res client.Result
		for pair, err := range a.client().Scan(ctx, op.Prefix, optionsOf(&op)...) {
			if err != nil {
				return f.replyOf(&op)(res, err)
			}
			res.Pairs = append(res.Pairs, pair)
		}
		return reply{Result: res, outcome: history.OK}
	})
}

// scanPages scans page by page. Any client of the cluster may continue from a cursor.
func (a *actor) scanPages(ctx context.Context, s *rand.Rand, op client.Op) reply {
	all := reply{outcome: history.OK}
	for reader := a; ; {
		page := reader.doOn(ctx, s, goFront{reader}, op)
		if page.err != nil {
			return page
		}
		sorted := slices.IsSortedFunc(page.Pairs, func(a, b client.Pair) int { return bytes.Compare(a.Key, b.Key) })
		if !sorted || op.Limit > 0 && len(page.Pairs) > op.Limit {
			a.run.violate(OracleScans, "page", "client %d: a page of %d keys is not sorted, or exceeds the limit of %d", a.number, len(page.Pairs), op.Limit)
		}
		if s.IntN(repeatEvery) == 0 {
			continue
		}
		all.Pairs = append(all.Pairs, page.Pairs...)
		op.Cursor = page.Cursor
		if op.Cursor == nil {
			return all
		}
		if s.IntN(8) == 0 {
			reader = a.run.anyActor(s)
		}
	}
}

// scanKeys lists keys with SCAN, and reads their values with MGET.
func (f redisFront) scanKeys(ctx context.Context, s *rand.Rand, op *client.Op) reply {
	conn, err := f.redis.to(ctx, f.node)
	if err != nil {
		return failure(history.Failed, err)
	}
	all := reply{outcome: history.OK}
	for cursor := "0"; ; {
		cmd := command{"SCAN", cursor, "MATCH", string(op.Prefix) + "*", "COUNT", strconv.Itoa(max(op.Limit, 1))}
		page := conn.send(ctx, cmd)[0]
		if _, err := replyError(page); err != nil {
			return failure(history.Failed, err)
		}
		if s.IntN(repeatEvery) == 0 {
			continue
		}
		parts := spread(page, 2)
		next, isCursor := parts[0].([]byte)
		keys, isList := parts[1].([]any)
		if !isCursor || !isList {
			return failure(history.Failed, f.unexpected(cmd, page))
		}
		if all.Pairs, err = appendPairs(ctx, conn, all.Pairs, keys); err != nil {
			return failure(history.Failed, err)
		}
		if cursor = string(next); cursor == "0" {
			return all
		}
	}
}

// appendPairs reads keys, and appends those that still exist.
func appendPairs(ctx context.Context, conn *redisConn, pairs []client.Pair, keys []any) ([]client.Pair, error) {
	if len(keys) == 0 {
		return pairs, nil
	}
	cmd := command{"MGET"}
	for _, key := range keys {
		name, _ := key.([]byte)
		cmd = append(cmd, string(name))
	}
	for i, value := range spread(conn.send(ctx, cmd)[0], len(keys)) {
		if _, err := replyError(value); err != nil {
			return nil, err
		}
		if value, found := value.([]byte); found {
			pairs = append(pairs, client.Pair{Key: []byte(cmd[1+i]), Value: value})
		}
	}
	return pairs, nil
}
