package redisclients

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

// day is the step of all times, in seconds, so that the time that the test takes does not show.
const day = 86400

// In these commands k is a key, v a value, and t a TTL.
var shapes = strings.Split("GET k,SET k v,SET k v EX t,SET k v KEEPTTL,SET k v NX EX t,SET k v XX KEEPTTL GET,SET k v XX,SET k v GET EX t,"+
	"SETEX k t v,SETNX k v,GETSET k v,GETDEL k,GETEX k EX t,GETEX k PERSIST,MSET k v k v,MSETNX k v k v,MGET k k,DEL k k,EXISTS k k,"+
	"INCR k,DECRBY k 3,APPEND k v,SETRANGE k 1 v,STRLEN k,TTL k,TTL k,TTL k,TTL k,PERSIST k,EXPIRE k t,EXPIRE k t NX,EXPIRE k t XX,"+
	"EXPIRE k t GT,EXPIRE k t LT,EXPIRE k t XX LT,EXPIRE k 0,EXPIRE k -1 GT,EXPIRE k -1 LT,EXPIREAT k 1 XX", ",")

func replies(t *testing.T, p redis.Pipeliner, commands [][]any) (all []string) {
	for _, command := range commands {
		p.Do(t.Context(), command...)
	}
	done, _ := p.Exec(t.Context()) // each command has its error
	for _, d := range done {
		reply, err := d.(*redis.Cmd).Result()
		if n, ok := reply.(int64); ok && d.Name() == "ttl" && n > 0 {
			reply = (n + day/2) / day * day
		}
		all = append(all, fmt.Sprint(d.Args(), reply, err))
	}
	return all
}

// RCLI-4: random commands go to both.
func TestRepliesAreThoseOfRedis(t *testing.T) {
	theirs, ours, random := newClient(t, startRedis(t)), connect(t), rand.New(rand.NewPCG(1, 2))
	days := random.Perm(3600) // no two are equal: GT and LT would then compare milliseconds
	for round := range 1500 {
		commands := make([][]any, 1+random.IntN(6))
		for i := range commands {
			for _, word := range strings.Fields(shapes[random.IntN(len(shapes))]) {
				switch word {
				case "k":
					word = fmt.Sprint("key", round/100, random.IntN(3))
				case "v":
					word = []string{"1", "20", "x"}[random.IntN(3)]
				case "t":
					word, days = fmt.Sprint((1+days[0])*day), days[1:]
				}
				commands[i] = append(commands[i], word)
			}
		}
		begin := (*redis.Client).Pipeline
		if round%2 == 1 {
			begin = (*redis.Client).TxPipeline
		}
		require.Equal(t, replies(t, begin(theirs), commands), replies(t, begin(ours), commands), "round %d", round)
	}
}
