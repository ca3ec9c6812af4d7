package redis

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// otherTypes lists the commands of the features of Redis that Holdfast does not have.
var otherTypes = map[string][]string{
	"hashes": strings.Fields("hdel hexists hget hgetall hincrby hincrbyfloat hkeys hlen hmget hmset hrandfield hscan hset hsetnx hstrlen hvals"),
	"lists": strings.Fields("blmove blmpop blpop brpop brpoplpush lindex linsert llen lmove lmpop lpop lpos lpush lpushx lrange lrem lset ltrim " +
		"rpop rpoplpush rpush rpushx"),
	"sets": strings.Fields("sadd scard sdiff sdiffstore sinter sintercard sinterstore sismember smembers smismember smove spop srandmember " +
		"srem sscan sunion sunionstore"),
	"sorted sets": strings.Fields("bzpopmax bzpopmin zadd zcard zcount zincrby zinterstore zmscore zpopmax zpopmin zrange zrangebylex " +
		"zrangebyscore zrank zrem zremrangebyrank zremrangebyscore zrevrange zrevrangebyscore zrevrank zscan zscore zunionstore"),
	"streams":           strings.Fields("xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange xread xreadgroup xrevrange xtrim"),
	"publish/subscribe": strings.Fields("psubscribe publish pubsub punsubscribe spublish ssubscribe subscribe unsubscribe"),
}

// unknownCommand returns the error reply for a command that does not exist. Libraries recognize it
// by its beginning.
func unknownCommand(name []byte) string {
	text := fmt.Sprintf("ERR unknown command '%.128s'", name)
	lower := string(bytes.ToLower(name[:min(len(name), 128)]))
	for feature, commands := range otherTypes {
		if slices.Contains(commands, lower) {
			return text + ": Holdfast stores only strings, and has no " + feature
		}
	}
	return text
}
