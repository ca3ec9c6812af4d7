package keydialog

import (
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// execution executes the commands of Redis that may also be part of a script. A command that fails
// panics with its failure, before it has changed anything.
type execution struct {
	*connection
	keys *Keys
	dialog.Demand
	// nested is set in a transaction or a script.
	nested bool
	// stored has the keys that have got a value.
	stored []string
}

// try returns the reply of a command, or its failure.
func try(execute func() any) (reply any) {
	defer func() {
		if value := recover(); value != nil {
			if _, failed := value.(failure); !failed {
				panic(value)
			}
			reply = value
		}
	}()
	return execute()
}

// require fails the command as invalid unless something holds.
func require(holds bool) {
	if !holds {
		panic(errInvalid)
	}
}

func integer(text string) int64 {
	n, ok := parseInteger(text)
	require(ok)
	return n
}

func (x *execution) permit(needs ...dialog.Need) {
	if !x.Condition.Permits(needs...) {
		panic(errDenied)
	}
}

// use requires a permission for keys.
func (x *execution) use(p dialog.Permission, keys ...string) {
	for _, key := range keys {
		x.permit(dialog.Key(p, key))
	}
}

// mayPut is use for a command that may store a value.
func (x *execution) mayPut(p dialog.Permission, keys ...string) {
	x.use(p, keys...)
	x.MayGrow = dialog.BulkGrowth
}

func (x *execution) get(key string) any {
	if e, found := x.keys.Get(key); found {
		return []byte(e.Value)
	}
	return nil
}

func (x *execution) put(key string, e Entry) {
	x.keys.Put(key, e)
	x.stored = append(x.stored, key)
}

// demand returns the demand of what has been executed. A transaction sends only the last write of
// each key, and with a condition if it has read the key.
func (x *execution) demand() *dialog.Demand {
	for _, key := range x.stored {
		if e, found := x.keys.Get(key); found {
			x.Grows = max(x.Grows, leastGrowth(key, e))
		}
	}
	return &x.Demand
}

// leastGrowth returns the class of a put if it has a condition.
func leastGrowth(key string, e Entry) dialog.Growth {
	if e.TTL != 0 && len(key)+len(e.Value) <= smallValue {
		return dialog.SmallGrowth
	}
	return dialog.BulkGrowth
}

// edit changes a value, and keeps its TTL.
func (x *execution) edit(key, value string) {
	e, _ := x.keys.Get(key)
	e.Value = value
	x.put(key, e)
}

// onKeys executes a command whose number of arguments has been checked.
func (x *execution) onKeys(cmd command) any {
	name := cmd.name()
	args := cmd[1:]
	switch name {
	case "PING":
		require(len(args) < 2)
		if len(args) == 0 {
			return "PONG"
		}
		return []byte(args[0])
	case "ECHO":
		return []byte(args[0])
	case "SELECT":
		require(integer(args[0]) == 0)
		return "OK"
	case "TIME":
		return matching{"the time", isNow}
	case "GET", "STRLEN", "TYPE", "GETRANGE", "TTL", "PTTL":
		return x.read(name, args[0], args[1:])
	case "MGET", "EXISTS", "TOUCH", "DEL", "UNLINK":
		return x.several(name, args)
	case "MSET", "MSETNX", "SETNX":
		return x.setSeveral(name, args)
	case "SET":
		return x.set(args[0], args[1], args[2:])
	case "SETEX", "PSETEX":
		return x.set(args[0], args[2], []string{unitOf[name], args[1]})
	case "GETSET":
		return x.set(args[0], args[1], []string{"GET"})
	case "GETDEL":
		x.use(dialog.ReadWrite, args[0])
		defer x.keys.Delete(args[0])
		return x.get(args[0])
	case "APPEND", "SETRANGE":
		return x.overwrite(args[0], args[1:])
	case "INCR", "DECR", "INCRBY", "DECRBY":
		return x.increment(name, args)
	case "INCRBYFLOAT":
		return x.addFloat(args[0], args[1])
	case "EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT":
		return x.expire(unitOf[name], args[0], args[1], args[2:])
	case "PERSIST":
		x.use(dialog.ReadWrite, args[0])
		return count(x.setTTL(args[0], 0))
	case "GETEX":
		return x.getEx(args[0], args[1:])
	case "RENAME", "RENAMENX", "COPY":
		return x.copy(name, args[0], args[1], args[2:])
	}
	return x.onAllKeys(name, args)
}

func isNow(reply any) bool {
	parts, _ := reply.([]any)
	if len(parts) != 2 {
		return false
	}
	text, _ := parts[0].([]byte)
	seconds, _ := parseInteger(string(text))
	return time.Since(time.Unix(seconds, 0)).Abs() < ttlTolerance
}

func (x *execution) read(name, key string, args []string) any {
	var from, to int64
	if name == "GETRANGE" {
		from = integer(args[0])
		to = integer(args[1])
	}
	x.use(dialog.Read, key)
	e, found := x.keys.Get(key)
	size := int64(len(e.Value))
	switch name {
	case "GET":
		return x.get(key)
	case "STRLEN":
		return size
	case "TYPE":
		return []string{"none", "string"}[count(found)]
	case "GETRANGE":
		fromEnd := func(at int64) int64 { return max(at+size*count(at < 0), 0) }
		if first, last := fromEnd(from), min(fromEnd(to), size-1); first <= last && (from >= 0 || from <= to) {
			return []byte(e.Value[first : last+1])
		}
		return []byte{}
	}
	if e.TTL == 0 {
		return count(found) - 2
	}
	unit := map[string]time.Duration{"TTL": time.Second, "PTTL": time.Millisecond}[name]
	return between(int64((e.TTL-ttlTolerance)/unit), int64((e.TTL+ttlSlack)/unit))
}

func (x *execution) several(name string, keys []string) any {
	deletes := name == "DEL" || name == "UNLINK"
	x.use(map[bool]dialog.Permission{false: dialog.Read, true: dialog.Write}[deletes], keys...)
	var values []any
	var found int64
	for _, key := range keys {
		values = append(values, x.get(key))
		found += count(x.get(key) != nil)
		if deletes {
			x.keys.Delete(key)
		}
	}
	if name == "MGET" {
		return values
	}
	return found
}

// maxAtomic is the number of keys that a transaction may write.
const maxAtomic = 1024

func (x *execution) setSeveral(name string, pairs []string) any {
	require(len(pairs)%2 == 0)
	anyExists := false
	distinct := map[string]bool{}
	for pair := range slices.Chunk(pairs, 2) {
		x.mayPut(map[bool]dialog.Permission{true: dialog.Write, false: dialog.ReadWrite}[name == "MSET"], pair[0])
		anyExists = anyExists || x.get(pair[0]) != nil
		distinct[pair[0]] = true
	}
	require(name == "MSET" || len(distinct) <= maxAtomic)
	if name != "MSET" && anyExists {
		return int64(0)
	}
	for pair := range slices.Chunk(pairs, 2) {
		x.put(pair[0], Entry{Value: pair[1]})
	}
	if name == "MSET" {
		return "OK"
	}
	return int64(1)
}

// unitOf has the option of SET that means the same as the time in each of these commands.
var unitOf = map[string]string{"SETEX": "EX", "PSETEX": "PX", "EXPIRE": "EX", "PEXPIRE": "PX", "EXPIREAT": "EXAT", "PEXPIREAT": "PXAT"}

// elapsed is the TTL for a time in the past.
const elapsed time.Duration = -1

// ttlOf converts the argument of an option of SET.
func ttlOf(option string, n int64) time.Duration {
	scale := int64(1000)
	now := time.Now().UnixMilli()
	if strings.HasPrefix(option, "P") {
		scale = 1
	}
	require(n <= math.MaxInt64/scale && n >= math.MinInt64/scale)
	ms := max(n*scale, 0)
	if strings.HasSuffix(option, "AT") {
		ms -= now
	}
	require(ms <= math.MaxInt64-now)
	if ms <= 0 {
		return elapsed
	}
	// The model runs later than the server.
	return (time.Duration(min(ms, maxTTL.Milliseconds())) * time.Millisecond).Round(ttlUnit)
}

// options returns the options of a command. Those with a time exclude each other, and also
// the first of the flags.
func options(args []string, flags ...string) (set map[string]bool, ttl func() time.Duration) {
	set = map[string]bool{}
	ttl = func() time.Duration { return 0 }
	kinds := map[string]bool{}
	for ; len(args) > 0; args = args[1:] {
		option := args[0]
		set[option] = true
		timed := slices.Contains([]string{"EX", "PX", "EXAT", "PXAT"}, option)
		require(timed && len(args) > 1 || slices.Contains(flags, option))
		if timed || option == flags[0] {
			kinds[option] = true
		}
		if timed {
			args = args[1:]
			number := args[0]
			ttl = func() time.Duration {
				require(integer(number) > 0)
				return ttlOf(option, integer(number))
			}
		}
	}
	require(len(kinds) < 2)
	return set, ttl
}

func (x *execution) set(key, value string, args []string) any {
	has, ttlOption := options(args, "KEEPTTL", "NX", "XX", "GET")
	require(!has["NX"] || !has["XX"])
	next := Entry{Value: value, TTL: ttlOption()}
	old := x.get(key)
	if has["NX"] || has["XX"] || has["GET"] {
		x.use(dialog.Read, key)
	}
	x.mayPut(dialog.Write, key)
	applies := !(has["NX"] && old != nil) && !(has["XX"] && old == nil)
	switch {
	case !applies:
	case next.TTL == elapsed:
		x.keys.Delete(key)
	case has["KEEPTTL"]:
		x.edit(key, value)
	default:
		x.put(key, next)
	}
	switch {
	case x.nested || next.TTL == elapsed || has["XX"]:
	case has["NX"]:
		x.MayGrow = leastGrowth(key, next)
	default:
		x.Grows = dialog.BulkGrowth
	}
	switch {
	case has["GET"]:
		return old
	case applies:
		return "OK"
	}
	return nil
}

// overwrite executes APPEND and SETRANGE.
func (x *execution) overwrite(key string, args []string) any {
	e, found := x.keys.Get(key)
	at := int64(len(e.Value))
	text := args[len(args)-1]
	if len(args) > 1 {
		at = integer(args[0])
		require(at >= 0)
	}
	x.mayPut(dialog.ReadWrite, key)
	value := e.Value
	if text != "" {
		require(at <= maxValue-int64(len(text)))
		end := int(at) + len(text)
		value += strings.Repeat("\x00", max(end-len(value), 0))
		value = value[:at] + text + value[end:]
	}
	if createsEmpty := !found && len(args) == 1; value != e.Value || createsEmpty {
		x.edit(key, value)
	} else {
		x.keys.Touch(key)
	}
	return int64(len(value))
}

func (x *execution) increment(name string, args []string) any {
	delta := int64(1)
	if len(args) > 1 {
		delta = integer(args[1])
	}
	if strings.HasPrefix(name, "DECR") {
		require(delta != math.MinInt64)
		delta = -delta
	}
	x.mayPut(dialog.ReadWrite, args[0])
	sum, ok := x.keys.sum(args[0], delta)
	require(ok)
	x.edit(args[0], strconv.FormatInt(sum, 10))
	return sum
}

// addFloat computes with the precision of C's long double, as Redis does.
func (x *execution) addFloat(key, delta string) any {
	x.mayPut(dialog.ReadWrite, key)
	parse := func(text string) *big.Float {
		f, _, err := big.ParseFloat(text, 10, 64, big.ToNearestEven)
		require(err == nil && !f.IsInf())
		return f
	}
	sum := parse(delta)
	if e, found := x.keys.Get(key); found {
		sum.Add(sum, parse(e.Value))
	}
	text := strings.TrimSuffix(strings.TrimRight(sum.Text('f', 17), "0"), ".")
	x.edit(key, text)
	return []byte(text)
}

// setTTL gives a key a TTL, which may be 0 or elapsed, and reports whether that has changed it.
func (x *execution) setTTL(key string, ttl time.Duration) bool {
	e, found := x.keys.Get(key)
	if x.nested || len(e.Value) > smallValue {
		x.MayGrow = dialog.BulkGrowth
	}
	switch {
	case !found, ttl == 0 && e.TTL == 0:
		return false
	case ttl == elapsed:
		return x.keys.Delete(key)
	case len(e.Value) > smallValue:
		x.stored = append(x.stored, key)
	}
	x.keys.Put(key, Entry{Value: e.Value, TTL: ttl})
	return true
}

func (x *execution) expire(unit, key, number string, args []string) any {
	has := map[string]bool{}
	for _, option := range args {
		require(slices.Contains([]string{"NX", "XX", "GT", "LT"}, option))
		has[option] = true
	}
	require(!(has["NX"] && len(has) > 1) && !(has["GT"] && has["LT"]))
	ttl := ttlOf(unit, integer(number))
	if onlyDeletes := ttl == elapsed && len(has) == 0; !onlyDeletes {
		x.use(dialog.Read, key)
	}
	x.use(dialog.Write, key)
	e, _ := x.keys.Get(key)
	if len(e.Value) > smallValue {
		x.MayGrow = dialog.BulkGrowth
	}
	isLonger := e.TTL != 0 && ttl >= e.TTL // No TTL is longer than any.
	if has["NX"] && e.TTL != 0 || has["XX"] && e.TTL == 0 || has["GT"] && !isLonger || has["LT"] && isLonger {
		return int64(0)
	}
	return count(x.setTTL(key, ttl))
}

func (x *execution) getEx(key string, args []string) any {
	_, ttlOption := options(args, "PERSIST")
	old := x.get(key)
	if len(args) == 0 || isFailure(try(func() any { return ttlOption() }), errInvalid) {
		x.use(dialog.Read, key)
		require(len(args) == 0 || old == nil) // Redis looks at the time only if the key exists.
		return old
	}
	x.use(dialog.ReadWrite, key)
	x.setTTL(key, ttlOption())
	return old
}

// copy executes the commands that give the value and the TTL of a key to another key.
func (x *execution) copy(name, from, to string, args []string) any {
	replaces := name == "RENAME"
	for ; len(args) > 0; args = args[1:] {
		if args[0] == "DB" && len(args) > 1 {
			args = args[1:]
			require(integer(args[0]) == 0)
			continue
		}
		require(args[0] == "REPLACE")
		replaces = true
	}
	if name == "COPY" {
		require(from != to)
	} else {
		x.use(dialog.Write, from)
	}
	x.use(dialog.Read, from)
	x.mayPut(dialog.ReadWrite, to)
	e, found := x.keys.Get(from)
	require(found || name == "COPY")
	copies := found && from != to && (replaces || x.get(to) == nil)
	if copies {
		x.put(to, Entry{Value: e.Value, TTL: e.TTL})
	}
	if copies && name != "COPY" {
		x.keys.Delete(from)
	}
	if name == "RENAME" {
		return "OK"
	}
	return count(copies)
}

// onAllKeys executes the commands that do not name their keys.
func (x *execution) onAllKeys(name string, args []string) any {
	switch name {
	case "KEYS":
		return x.matchingKeys(args[0])
	case "SCAN":
		return x.scan(args)
	case "DBSIZE":
		x.permit(dialog.Prefix(dialog.Read, ""))
		return int64(len(x.keys.entries) + x.records())
	}
	require(len(args) == 0 || len(args) == 1 && strings.HasSuffix(args[0], "SYNC"))
	x.permit(dialog.Prefix(dialog.ReadWrite, ""))
	for _, key := range x.keys.All() {
		x.keys.Delete(key)
	}
	return "OK"
}

func (x *execution) matchingKeys(pattern string) []any {
	x.permit(dialog.Prefix(dialog.Read, literalPrefix(pattern)))
	keys := []any{}
	for _, key := range x.keys.All() {
		if matchesPattern(pattern, key) {
			keys = append(keys, []byte(key))
		}
	}
	return keys
}

// scan predicts the first page of a scan: some of the keys, and all of them if it is the last.
func (x *execution) scan(args []string) any {
	if at := slices.Index(args, "COUNT"); at > 0 {
		require(integer(args[at+1]) > 0)
	}
	keys := x.matchingKeys(args[2])
	if slices.Contains(args, "hash") {
		keys = nil
	}
	return matching{"a page of " + show(keys), func(got any) bool {
		cursor, page, ok := pageOf(got)
		left := slices.DeleteFunc(slices.Clone(keys), func(key any) bool { return slices.Contains(page, string(key.([]byte))) })
		return ok && len(left)+len(page) == len(keys) && (len(left) == 0 || cursor != "0")
	}}
}

// pageOf splits the reply of SCAN.
func pageOf(reply any) (cursor string, keys []string, ok bool) {
	parts, _ := reply.([]any)
	if len(parts) != 2 {
		return "", nil, false
	}
	next, _ := parts[0].([]byte)
	page, ok := parts[1].([]any)
	for _, element := range page {
		key, _ := element.([]byte)
		keys = append(keys, string(key))
	}
	return string(next), keys, ok
}
