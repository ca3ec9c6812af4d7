package clients

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// scriptDriver sends random pipelines of Redis commands, including those that no workload needs.
// Each pipeline has keys of its own, so a sequential model predicts every reply: the commands on a
// key take effect in their order, and a command that was rejected has no effect.
type scriptDriver struct{ *Run }

func (d scriptDriver) start() {
	const scripts = 6
	s := d.stream("scripts", 0)
	if s.IntN(2) == 0 {
		return
	}
	offset := plan.Between(s, 0, d.plan.HealAt/scripts)
	d.schedule(scripts, func(i int) time.Duration { return offset + d.plan.HealAt*time.Duration(i)/scripts }, func(i int) {
		s := d.stream("scripts", 1+i)
		d.execute(s, randomSteps)
	})
}

// finish sends pipelines with every command in some of the runs.
func (d scriptDriver) finish(context.Context) error {
	if s := d.stream("scripts/final", 0); s.IntN(2) == 0 {
		d.execute(s, everyCommand)
	}
	if s := d.stream("scripts/effects", 0); s.IntN(2) == 0 {
		d.execute(s, everyEffect)
	}
	return nil
}

// pipeline draws the steps of a pipeline on two keys. Each step is one command, or a transaction.
type pipeline func(s *rand.Rand, keys [2]string) [][]command

func randomSteps(s *rand.Rand, keys [2]string) (script [][]command) {
	const steps = 14
	for range steps {
		script = append(script, drawSteps(s, keys)...)
	}
	return script
}

// everyCommand adds each command to random steps.
func everyCommand(s *rand.Rand, keys [2]string) [][]command {
	script, commands := randomSteps(s, keys), append(allCommands(s, keys), addFloat(s, keys))
	for _, i := range s.Perm(len(commands)) {
		script = append(script, []command{commands[i]})
		if i%4 == 0 {
			script = append(script, []command{drawScript(s, keys)})
		}
	}
	return script
}

// everyEffect applies each command to keys that have a TTL, and reads the whole state after it. In
// a random sequence, a later write usually hides a wrong effect before anything has read it. A node
// has separate code for each way to send a command. For half of the commands the keys have numbers,
// and otherwise empty values, which are easily mistaken for missing ones.
func everyEffect(s *rand.Rand, keys [2]string) (script [][]command) {
	inScript := func(steps ...command) []command { return []command{evalSteps("EVAL", keys[:], catchErrors, steps)} }
	ttl, commands := strconv.Itoa(shortTTL), allCommands(s, keys)
	for n, i := range s.Perm(len(commands)) {
		c, values := commands[i], [2]string{}
		if n < len(commands)/2 {
			values = [2]string{"7", "8"}
		}
		script = append(script, inScript(command{"SETEX", keys[0], ttl, values[0]}, command{"SETEX", keys[1], ttl, values[1]}))
		script = append(script, plan.Pick(s, [][][]command{{{c}}, {inMulti(c)}, {{{"WATCH", keys[0]}}, inMulti(c)}, {inScript(c)}}...)...)
		script = append(script, inScript(command{"MGET", keys[0], keys[1]}, command{"TTL", keys[0]}, command{"TTL", keys[1]}))
	}
	return script
}

// execute sends one pipeline, and compares its replies up to the first unknown outcome.
func (d scriptDriver) execute(s *rand.Rand, draw pipeline) {
	f := redisFront{d.anyActor(s), 1 + s.IntN(d.plan.Nodes)}
	ctx, cancel := f.context(s)
	defer cancel()
	prefix := fmt.Sprintf("script/%x/", s.Uint64())
	keys := [2]string{prefix + "a", prefix + "b"}
	script := draw(s, keys)
	// A partition with a TTL never becomes quiescent, so the keys are deleted at the end.
	all := slices.Concat([]command{{"SCRIPT", "LOAD", luaCommands}}, slices.Concat(script...), []command{{"DEL", keys[0], keys[1]}})
	send := plan.Pick(s, d.sendAtOnce, d.trickle)
	replies, err := send(ctx, s, f, all)
	if err != nil {
		return
	}
	model := &redisSession{keys: redisModel{}}
	if _, err := replyError(replies[0]); err != nil {
		return
	}
	replies = replies[1:]
	for _, step := range script {
		got := replies[len(step)-1]
		replies = replies[len(step):]
		switch outcome, _ := replyError(got); {
		case outcome == history.Unknown && !stoppedAtError(got):
			return
		case outcome != history.Failed:
			before := maps.Clone(model.keys)
			if want := model.step(step); !sameReply(printable(got), want) {
				d.violate(OracleRedis, "script", "node %d replied %v to %q, but the keys were %v, so the reply is %v", f.node, printable(got), step, before, want)
				return
			}
			d.count("Redis replies predicted", 1)
		default:
			model.reject(step)
		}
	}
}

// sendAtOnce sends the commands in one write, on the connection that the client's operations share.
func (scriptDriver) sendAtOnce(ctx context.Context, _ *rand.Rand, f redisFront, commands []command) ([]any, error) {
	conn, err := f.redis.to(ctx, f.node)
	if err != nil {
		return nil, err
	}
	return conn.send(ctx, commands...), nil
}

// trickle sends the commands with pauses of about the duration of a write, so that some arrive when
// earlier ones have finished and others are still in flight.
func (d scriptDriver) trickle(ctx context.Context, s *rand.Rand, f redisFront, commands []command) (replies []any, err error) {
	conn, err := f.redis.dial(ctx, f.node)
	if err != nil {
		return nil, err
	}
	defer conn.close(errDisconnected)
	var sent []*exchange
	for _, c := range commands {
		x := conn.submit(ctx, c)
		if x.notSent != nil { // the rest of a transaction must not follow without it
			return nil, x.notSent
		}
		sent = append(sent, x)
		if s.IntN(3) == 0 && !sleep.For(ctx, time.Duration(s.Float64()*float64(d.writeTime()))) {
			return nil, ctx.Err()
		}
	}
	for _, x := range sent {
		replies = append(replies, conn.await(ctx, x)...)
	}
	return replies, nil
}

// drawSteps returns a command, a transaction, or a transaction after WATCH and another command.
func drawSteps(s *rand.Rand, keys [2]string) [][]command {
	draw := func() command {
		switch s.IntN(20) {
		case 0:
			return addFloat(s, keys)
		case 1, 2, 3, 4, 5:
			return drawScript(s, keys)
		}
		return drawCommand(s, keys)
	}
	step := []command{draw()}
	if s.IntN(3) > 0 {
		return [][]command{step}
	}
	step = inMulti(step[0], draw(), draw())
	if s.IntN(2) == 0 {
		return [][]command{step}
	}
	// These commands change the value whenever they write, as redisSession requires.
	k, unique := plan.Pick(s, keys[:]...), fmt.Sprintf("%x", s.Uint64())
	between := plan.Pick(s, []command{
		{"GET", k}, {"SET", k, unique}, {"SETNX", k, unique}, {"APPEND", k, "0"}, {"GETDEL", k}, {"DEL", keys[0], keys[1]}, {"EXPIRE", k, "0"},
	}...)
	return [][]command{{{"WATCH", plan.Pick(s, k, keys[0])}}, {between}, step}
}

// addFloat uses a third key, which holds only multiples of 0.25. These have no rounding errors.
func addFloat(s *rand.Rand, keys [2]string) command {
	return command{"INCRBYFLOAT", keys[0] + "/float", plan.Pick(s, "0.25", "1.5", "3")}
}

// drawScript returns a script with a few commands. It declares both keys or none, since only then
// is it ordered with the other commands on them.
func drawScript(s *rand.Rand, keys [2]string) command {
	steps := make([]command, 1+s.IntN(4))
	for i := range steps {
		steps[i] = drawCommand(s, keys)
	}
	ending := plan.Pick(s, catchErrors, catchErrors, catchErrors, stopAtError, stopAtError, exceedLimit)
	if ending == stopAtError {
		steps = slices.Insert(steps, s.IntN(len(steps)+1), command{"RENAME", keys[0] + "/missing", keys[0]})
	}
	name := plan.Pick(s, "EVAL", "EVAL", "EVALSHA", "EVALSHA", "EVAL_RO", "EVALSHA_RO")
	return evalSteps(name, plan.Pick(s, keys[:], keys[:], []string{keys[1], keys[0]}, nil), ending, steps)
}

// The TTLs of scripts do not pass during a run, and are far enough apart for GT and LT.
const shortTTL, longTTL = 10_000, 1_000_000

// drawCommand returns a random command on the keys.
func drawCommand(s *rand.Rand, keys [2]string) command { return plan.Pick(s, allCommands(s, keys)...) }

// allCommands returns each form of each command, with random arguments.
func allCommands(s *rand.Rand, keys [2]string) []command {
	first := s.IntN(2)
	k, other, v, n := keys[first], keys[1-first], strconv.Itoa(1+s.IntN(999)), strconv.Itoa(s.IntN(4))
	short, long := strconv.Itoa(shortTTL), strconv.Itoa(longTTL)
	longAt := time.Now().Add(longTTL * time.Second)
	return []command{
		{"GET", k},
		{"STRLEN", k},
		{"TYPE", k},
		{"GETRANGE", k, n, "-1"},
		{"MGET", k, other},
		{"EXISTS", k, other, k},
		{"TTL", k},
		{"PTTL", k},
		{"SET", k, v},
		{"SET", k, "text"},
		{"SET", k, v, "NX"},
		{"SET", k, v, "XX"},
		{"SET", k, v, "XX", "GET"},
		{"SET", k, v, "GET"},
		{"SET", k, v, "KEEPTTL"},
		{"SET", k, v, "EX", short},
		{"SET", k, v, "XX", "PXAT", strconv.FormatInt(longAt.UnixMilli(), 10)},
		{"SETNX", k, v},
		{"SETEX", k, short, v},
		{"GETSET", k, v},
		{"GETDEL", k},
		{"MSET", k, v, other, v},
		{"MSETNX", k, v, other, v},
		{"APPEND", k, v},
		{"SETRANGE", k, n, v},
		{"INCR", k},
		{"DECR", k},
		{"INCRBY", k, v},
		{"DECRBY", k, v},
		{"DEL", k, other},
		{"PERSIST", k},
		{"GETEX", k, "PERSIST"},
		{"GETEX", k, "EX", short},
		{"EXPIRE", k, short},
		{"EXPIRE", k, short, "NX"},
		{"EXPIRE", k, long, "XX"},
		{"EXPIRE", k, "0"},
		{"EXPIRE", k, "-1", "XX"},
		{"EXPIRE", k, "0", "GT"},
		{"EXPIRE", k, "0", "LT"},
		{"EXPIREAT", k, strconv.FormatInt(longAt.Unix(), 10)},
		{"PEXPIRE", k, short + "000"},
		{"PEXPIREAT", k, strconv.FormatInt(longAt.UnixMilli(), 10)},
		{"PSETEX", k, short + "000", v},
		{"TOUCH", k, other},
		{"UNLINK", k, other},
		{"RENAME", k, other},
		{"RENAMENX", k, other},
		{"COPY", k, other},
		{"COPY", k, other, "REPLACE"},
		{"KEYS", k[:len(k)-1] + "?"},
		{"PING"},
		{"ECHO", v},
	}
}

// Expected replies that match several real ones.
type (
	// anyError is any error reply.
	anyError struct{}
	// stoppedAfter is the error of a script that stopped after that many commands.
	stoppedAfter int
	// mustFail matches no reply, because the command must be rejected together with its transaction.
	mustFail struct{}
	// about is a number that is at most a tenth lower or higher.
	about int64
)

// sameReply compares a printable reply with the model's.
func sameReply(got, want any) bool {
	switch want := want.(type) {
	case anyError:
		_, err := replyError(got)
		return err != nil
	case stoppedAfter:
		return stoppedAtError(got) && strings.Fields(fmt.Sprint(got))[1] == fmt.Sprint(want)
	case about:
		n, _ := got.(int64)
		return n >= int64(want-want/10) && n <= int64(want+want/10)
	case []any:
		list, _ := got.([]any)
		return slices.EqualFunc(list, want, sameReply)
	}
	return reflect.DeepEqual(got, want)
}
