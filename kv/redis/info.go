package redis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/auth"
)

// Clients send INFO whenever they connect. Unless they ask for the keyspace section by name, it may
// be maxCountAge old, and is omitted if it takes longer than maxCountWait.
const maxCountAge, maxCountWait = time.Second, 100 * time.Millisecond

var errNotCounting = errors.New("this node does not count keys")

// infoRequest has the lower-case names of the sections that INFO was asked for.
type infoRequest []string

func (q infoRequest) includes(section string) bool {
	return len(q) == 0 || slices.ContainsFunc(q, func(name string) bool {
		return name == section || name == "default" || name == "all" || name == "everything"
	})
}

// info implements INFO [section ...].
func (c *conn) info(a [][]byte, r *reply) {
	var asked infoRequest
	for _, name := range a[1:] {
		asked = append(asked, strings.ToLower(string(name)))
	}
	s := c.server
	var sections []string
	add := func(title, format string, args ...any) {
		if asked.includes(strings.ToLower(title)) {
			sections = append(sections, "# "+title+"\r\n"+fmt.Sprintf(format, args...))
		}
	}
	add("Server", "redis_version:%s\r\nserver_name:holdfast\r\nholdfast_version:%s\r\nredis_mode:standalone\r\nuptime_in_seconds:%d\r\n",
		redisVersion, s.cfg.Version, int(s.uptime().Seconds()))
	add("Clients", "connected_clients:%d\r\nmaxclients:%d\r\n", s.clients(), s.cfg.MaxConns)
	add("Persistence", "loading:0\r\n")
	add("Replication", "role:master\r\nconnected_slaves:0\r\n")
	add("Cluster", "cluster_enabled:0\r\n")
	if slices.Contains(asked, "keyspace") {
		count, errText := c.freshKeyCount()
		if errText != "" {
			r.fail(errText)
			return
		}
		add("Keyspace", "%s", count.infoLine())
	} else if asked.includes("keyspace") {
		if count, known := c.recentKeyCount(); known {
			add("Keyspace", "%s", count.infoLine())
		}
	}
	r.bulk([]byte(strings.Join(sections, "\r\n")))
}

// infoLine returns the content of the keyspace section. Redis omits an empty database, and reports
// an average TTL of 0 if it has no estimate.
func (k KeyCount) infoLine() string {
	if k.Keys == 0 {
		return ""
	}
	return fmt.Sprintf("db0:keys=%d,expires=%d,avg_ttl=0\r\n", k.Keys, k.Expiring)
}

func mayCountKeys(p *auth.Permit) error { return p.CheckPrefix(nil) }

// freshKeyCount returns a count that began after the earlier commands of the connection ended.
func (c *conn) freshKeyCount() (count KeyCount, errText string) {
	if errText = c.authorize(mayCountKeys); errText != "" {
		return count, errText
	}
	c.work.drain()
	ctx, cancel := context.WithTimeout(c.alive, c.server.cfg.Timeout)
	defer cancel()
	for since := time.Now(); ; {
		call := c.server.countKeys(since)
		count, err := call.wait(ctx)
		switch {
		case call.began.Before(since) && ctx.Err() == nil:
		case err != nil:
			return count, unavailable + "cannot count the keys: " + err.Error()
		default:
			return count, ""
		}
	}
}

// recentKeyCount returns a count if the client may see it and it is available quickly.
func (c *conn) recentKeyCount() (count KeyCount, known bool) {
	if !c.caller.May(mayCountKeys) {
		return count, false
	}
	call := c.server.countKeys(time.Now().Add(-maxCountAge))
	if !call.finished() && call.retry { // in an outage, clients connect without waiting
		return count, false
	}
	ctx, cancel := context.WithDeadline(c.alive, call.began.Add(maxCountWait))
	defer cancel()
	count, err := call.wait(ctx)
	return count, err == nil
}

// countKeys returns the call of Config.CountKeys that is in progress, or one that began after
// since.
func (s *Server) countKeys(since time.Time) *counting {
	return s.keyCounter.current(since, func() (KeyCount, error) {
		if s.cfg.CountKeys == nil {
			return KeyCount{}, errNotCounting
		}
		ctx, cancel := context.WithTimeout(context.Background(), s.cfg.Timeout)
		defer cancel()
		return s.cfg.CountKeys(ctx)
	}, s.running.Go)
}
