package clients

import (
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// redisSession adds WATCH to a redisModel. It takes a watched key for changed if its value differs.
type redisSession struct {
	keys redisModel
	// watched is the watched key or "", and value is its value at the time of WATCH.
	watched string
	value   any
}

// step is like redisModel.step.
func (s *redisSession) step(commands []command) any {
	if cmd := commands[0]; cmd[0] == "WATCH" {
		s.watched, s.value = cmd[1], s.keys.get(cmd[1])
		return "OK"
	}
	if key := s.watched; len(commands) > 1 && key != "" {
		s.watched = ""
		if s.keys.get(key) != s.value {
			return nil
		}
	}
	return s.keys.step(commands)
}

// reject records that a step was not applied. Even a rejected EXEC ends the watch.
func (s *redisSession) reject(commands []command) {
	if len(commands) > 1 {
		s.watched = ""
	}
}

// redisModel executes the commands of drawCommand as Redis does.
type redisModel map[string]redisValue

type redisValue struct {
	text string
	// ttl is in seconds, and 0 if the key does not expire.
	ttl int64
}

// step executes a command or a transaction, and returns its printable reply.
func (m redisModel) step(commands []command) any {
	if len(commands) == 1 {
		return m.execute(commands[0])
	}
	var replies []any
	for _, cmd := range commands[1 : len(commands)-1] {
		replies = append(replies, m.execute(cmd))
	}
	return replies
}

func (m redisModel) get(key string) any {
	if v, found := m[key]; found {
		return v.text
	}
	return nil
}

func (m redisModel) count(keys []string) (n int64) {
	for _, key := range keys {
		n += boolNumber(m.get(key) != nil)
	}
	return n
}

func boolNumber(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

func (m redisModel) execute(cmd command) any {
	switch {
	case cmd[0] == "PING":
		return "PONG"
	case strings.HasPrefix(cmd[0], "EVAL"):
		return m.eval(cmd)
	}
	key := cmd[1]
	v, found := m[key]
	switch cmd[0] {
	case "ECHO":
		return cmd[1]
	case "GET":
		return m.get(key)
	case "MGET":
		return []any{m.get(key), m.get(cmd[2])}
	case "KEYS":
		keys := []any{}
		for _, other := range slices.Sorted(maps.Keys(m)) {
			if matched, _ := path.Match(key, other); matched {
				keys = append(keys, other)
			}
		}
		return keys
	case "RENAME", "RENAMENX", "COPY":
		return m.copy(cmd)
	case "INCRBYFLOAT":
		sum, _ := strconv.ParseFloat(v.text, 64)
		delta, _ := strconv.ParseFloat(cmd[2], 64)
		m[key] = redisValue{text: strconv.FormatFloat(sum+delta, 'f', -1, 64)}
		return m[key].text
	case "PEXPIRE", "PEXPIREAT":
		return m.expire(command{cmd[0][1:], key, strings.TrimSuffix(cmd[2], "000")})
	case "EXISTS", "TOUCH":
		return m.count(cmd[1:])
	case "STRLEN":
		return int64(len(v.text))
	case "TYPE":
		return []string{"none", "string"}[boolNumber(found)]
	case "GETRANGE":
		from, _ := strconv.Atoi(cmd[2])
		return v.text[min(from, len(v.text)):]
	case "TTL", "PTTL":
		switch {
		case v.ttl == 0:
			return boolNumber(found) - 2
		case cmd[0] == "PTTL":
			return about(1000 * v.ttl)
		}
		return about(v.ttl)
	case "PERSIST", "GETEX", "EXPIRE", "EXPIREAT":
		return m.expire(cmd)
	case "APPEND", "SETRANGE", "INCR", "DECR", "INCRBY", "DECRBY":
		return m.edit(cmd)
	}
	return m.replace(cmd)
}

// readCommands are the commands of drawCommand that a read-only script may call.
var readCommands = []string{"GET", "MGET", "EXISTS", "TOUCH", "STRLEN", "TYPE", "GETRANGE", "TTL", "PTTL", "KEYS", "PING", "ECHO"}

// eval executes a script of evalSteps.
func (m redisModel) eval(cmd command) any {
	ending, steps := stepsOf(cmd)
	if ending == exceedLimit {
		return mustFail{}
	}
	var replies []any
	for _, step := range steps {
		var reply any = anyError{}
		if !strings.HasSuffix(cmd[0], "_RO") || slices.Contains(readCommands, step[0]) {
			reply = m.execute(step)
		}
		if _, failed := reply.(anyError); failed && ending == stopAtError {
			return stoppedAfter(len(replies))
		}
		if sum, isNumber := reply.(int64); isNumber && strings.Contains(step[0], "CR") {
			reply = strconv.FormatInt(sum, 10)
		}
		replies = append(replies, reply)
	}
	return replies
}

// copy executes the commands that give the value and the TTL of a key to another key.
func (m redisModel) copy(cmd command) any {
	v, found := m[cmd[1]]
	copies := found && (m.get(cmd[2]) == nil || cmd[0] == "RENAME" || len(cmd) > 3)
	if copies {
		m[cmd[2]] = v
		if cmd[0] != "COPY" {
			delete(m, cmd[1])
		}
	}
	switch {
	case !found && cmd[0] != "COPY":
		return anyError{}
	case cmd[0] == "RENAME":
		return "OK"
	}
	return boolNumber(copies)
}

// replace executes the commands that store or delete whole values.
func (m redisModel) replace(cmd command) any {
	key := cmd[1]
	old := m.get(key)
	switch cmd[0] {
	case "SETNX":
		return boolNumber(m.replace(command{"SET", key, cmd[2], "NX"}) != nil)
	case "SETEX", "PSETEX":
		return m.replace(command{"SET", key, cmd[3], "EX"})
	case "GETSET":
		return m.replace(command{"SET", key, cmd[2], "GET"})
	case "GETDEL":
		delete(m, key)
		return old
	case "DEL", "UNLINK":
		n := m.count(cmd[1:])
		delete(m, key)
		delete(m, cmd[2])
		return n
	case "MSETNX":
		return boolNumber(m.count([]string{key, cmd[3]}) == 0 && m.replace(append(command{"MSET"}, cmd[1:]...)) != nil)
	case "MSET":
		m[key], m[cmd[3]] = redisValue{text: cmd[2]}, redisValue{text: cmd[4]}
		return "OK"
	}
	has := func(option string) bool { return slices.Contains(cmd[3:], option) }
	if has("NX") && old != nil || has("XX") && old == nil {
		return nil
	}
	v := redisValue{text: cmd[2]}
	switch {
	case has("KEEPTTL"):
		v.ttl = m[key].ttl
	case has("EX"):
		v.ttl = shortTTL
	case has("PXAT"):
		v.ttl = longTTL
	}
	m[key] = v
	if has("GET") {
		return old
	}
	return "OK"
}

// edit executes the commands that change a value and keep its TTL.
func (m redisModel) edit(cmd command) any {
	v, found := m[cmd[1]]
	switch cmd[0] {
	case "APPEND":
		v.text += cmd[2]
	case "SETRANGE":
		at, _ := strconv.Atoi(cmd[2])
		end := at + len(cmd[3])
		padded := v.text + strings.Repeat("\x00", max(end-len(v.text), 0))
		v.text = padded[:at] + cmd[3] + padded[end:]
	default:
		n, err := strconv.ParseInt(v.text, 10, 64)
		if found && (err != nil || strconv.FormatInt(n, 10) != v.text) {
			return anyError{}
		}
		delta := int64(1)
		if len(cmd) > 2 {
			delta, _ = strconv.ParseInt(cmd[2], 10, 64)
		}
		if strings.HasPrefix(cmd[0], "DECR") {
			delta = -delta
		}
		v.text = strconv.FormatInt(n+delta, 10)
		m[cmd[1]] = v
		return n + delta
	}
	m[cmd[1]] = v
	return int64(len(v.text))
}

// expire executes the commands that change a TTL.
func (m redisModel) expire(cmd command) any {
	key, old := cmd[1], m.get(cmd[1])
	v, applies := m[key]
	ttl := int64(0)
	switch option := cmd[len(cmd)-1]; {
	case cmd[0] == "EXPIREAT":
		ttl = longTTL
	case cmd[0] == "GETEX" && option != "PERSIST":
		ttl = shortTTL
	case cmd[0] == "EXPIRE":
		if ttl, _ = strconv.ParseInt(cmd[2], 10, 64); ttl <= 0 {
			ttl = -1
		}
		// GT and LT occur only with a time in the past.
		applies = applies && option != "GT" && !(option == "NX" && v.ttl != 0) && !(option == "XX" && v.ttl == 0)
	default:
		applies = applies && v.ttl != 0
	}
	switch {
	case applies && ttl < 0:
		delete(m, key)
	case applies:
		m[key] = redisValue{v.text, ttl}
	}
	if cmd[0] == "GETEX" {
		return old
	}
	return boolNumber(applies)
}
