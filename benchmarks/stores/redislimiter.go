package stores

import (
	"context"
	"crypto/sha1"
	"errors"
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/benchmarks/measure"
	"github.com/holdfastdb/holdfast/kv/resp"
)

// limiterScript counts the requests in a fixed window, and returns the count and the time left.
const limiterScript = `
local count = redis.call('INCR', KEYS[1])
if count == 1 then
	redis.call('EXPIRE', KEYS[1], ARGV[1])
end
return {count, redis.call('PTTL', KEYS[1])}`

// limiterWindow is longer than any measurement, in seconds.
const limiterWindow = "86400"

var limiterSum = fmt.Sprintf("%x", sha1.Sum([]byte(limiterScript)))

// Consume implements measure.Limiter. Like the libraries, it sends the script only if the server
// does not know it.
func (c *redisClient) Consume(ctx context.Context, key string) (int64, error) {
	replies, err := c.write(ctx, []string{"EVALSHA", limiterSum, "1", key, limiterWindow})
	if hasCode(err, "NOSCRIPT") {
		replies, err = c.write(ctx, []string{"EVAL", limiterScript, "1", key, limiterWindow})
	}
	if hasCode(err, "UNAVAILABLE") || hasCode(err, "UNKNOWN") {
		return 0, fmt.Errorf("%w: %w", measure.ErrGaveUp, err)
	}
	if err != nil {
		return 0, err
	}
	if pair, _ := replies[0].([]any); len(pair) == 2 {
		if count, ok := pair[0].(int64); ok {
			return count, nil
		}
	}
	return 0, fmt.Errorf("the script returned %v", replies[0])
}

// hasCode reports whether err is an error reply that begins with code.
func hasCode(err error, code string) bool {
	reply, ok := errors.AsType[resp.Error](err)
	return ok && strings.HasPrefix(reply.Error(), code+" ")
}
