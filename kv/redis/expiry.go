package redis

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// units maps the TTL options of SET to their units.
var units = map[string]time.Duration{"EX": time.Second, "PX": time.Millisecond, "EXAT": time.Second, "PXAT": time.Millisecond}

// elapsed is the TTL that stands for any time in the past.
const elapsed time.Duration = -1

// ttlFor converts a time in the unit of a TTL option of SET into a TTL, which may be elapsed. A TTL
// beyond the store's maximum is shortened to that. ok is false if Redis rejects the time, because
// it overflows as a Unix time in milliseconds.
func ttlFor(n int64, option string, now time.Time) (ttl time.Duration, ok bool) {
	scale := units[option].Milliseconds()
	if n > math.MaxInt64/scale || n < math.MinInt64/scale {
		return 0, false
	}
	millis := max(n*scale, 0)
	if strings.HasSuffix(option, "AT") {
		millis -= now.UnixMilli()
	} else if millis > math.MaxInt64-now.UnixMilli() {
		return 0, false
	}
	if millis <= 0 {
		return elapsed, true
	}
	return time.Duration(min(millis, kvop.MaxTTL.Milliseconds())) * time.Millisecond, true
}

func invalidExpireTime(command string) string {
	return fmt.Sprintf("ERR invalid expire time in '%s' command", strings.ToLower(command))
}

// parseTTL converts the argument of a TTL option of SET, which must be positive, into a TTL.
func parseTTL(number []byte, option, command string) (ttl time.Duration, errText string) {
	n, ok := machine.Integer(number)
	if !ok {
		return 0, errInteger
	}
	if ttl, ok = ttlFor(n, option, time.Now()); !ok || n <= 0 {
		return 0, invalidExpireTime(command)
	}
	return ttl, ""
}

// ttlOption is the option of SET or GETEX that says what happens to the TTL.
type ttlOption struct {
	// name is "" if there is no such option. number is its argument, if it has one.
	name   string
	number []byte
}

// read consumes the option at the start of args, and returns the rest. An option may be repeated,
// but not combined with another one. flag is the option that has no argument.
func (o *ttlOption) read(args [][]byte, flag string) (rest [][]byte, ok bool) {
	switch name := strings.ToUpper(string(args[0])); {
	case o.name != "" && o.name != name:
	case name == flag:
		o.name = name
		return args[1:], true
	case units[name] != 0 && len(args) > 1:
		o.name, o.number = name, args[1]
		return args[2:], true
	}
	return nil, false
}

// ttl returns the TTL that the option sets, or 0 if it sets none.
func (o *ttlOption) ttl(command string) (ttl time.Duration, errText string) {
	if units[o.name] == 0 {
		return 0, ""
	}
	return parseTTL(o.number, o.name, command)
}

// setOptions are the options of SET.
type setOptions struct {
	nx, xx, get, keep bool
	ttl               time.Duration
}

func readSetOptions(args [][]byte) (o setOptions, errText string) {
	var expiry ttlOption
	for len(args) > 0 {
		rest, ok := args[1:], true
		switch strings.ToUpper(string(args[0])) {
		case "NX":
			o.nx = true
		case "XX":
			o.xx = true
		case "GET":
			o.get = true
		default:
			rest, ok = expiry.read(args, "KEEPTTL")
		}
		args = rest
		if !ok || o.nx && o.xx {
			return o, errSyntax
		}
	}
	o.keep = expiry.name == "KEEPTTL"
	o.ttl, errText = expiry.ttl("set")
	return o, errText
}

func planSet(a [][]byte) (*plan, string) {
	key, value := a[1], a[2]
	o, errText := readSetOptions(a[3:])
	it := client.Item{Kind: client.KindPut, Key: key, Value: value, TTL: o.ttl, KeepTTL: o.keep}
	if o.ttl == elapsed {
		it = client.Item{Kind: client.KindDelete, Key: key}
	}
	switch {
	case errText != "":
		return nil, errText
	case o.xx, o.nx && o.ttl == elapsed:
		return setIf(it, o), ""
	case o.nx:
		return &plan{
			items: []client.Item{{Kind: client.KindPutIfAbsent, Key: key, Value: value, TTL: o.ttl}}, returnsValue: o.get,
			render: func(r *reply, a *results) {
				switch {
				case !a.conditionFailed && !o.get:
					r.ok()
				case a.conditionFailed && o.get:
					r.bulk(a.items[0].Value)
				default:
					r.null()
				}
			},
		}, ""
	case o.get:
		return swap(it)
	}
	return put(it)
}

// setIf plans a SET with NX or XX that has to read the key first. it is a put or a delete.
func setIf(it client.Item, o setOptions) *plan {
	return &plan{reads: [][]byte{it.Key}, change: func(tx *client.Tx, r *reply) error {
		old, err := tx.Get(it.Key)
		if err != nil {
			return err
		}
		holds := o.xx == (old != nil)
		if holds && it.Kind == client.KindPut {
			putInTxn(tx, &it)
		} else if holds && old != nil {
			tx.Delete(it.Key)
		}
		switch {
		case o.get:
			r.value(&client.ItemResult{Found: old != nil, Value: old})
		case holds:
			r.ok()
		default:
			r.null()
		}
		return nil
	}}
}

// planTTL plans TTL and PTTL.
func planTTL(a [][]byte) (*plan, string) {
	unit := time.Second
	if strings.EqualFold(string(a[0]), "PTTL") {
		unit = time.Millisecond
	}
	return one(client.Item{Kind: client.KindGet, Key: a[1], ReadTTL: true}, func(r *reply, it *client.ItemResult) {
		switch {
		case !it.Found:
			r.number(-2)
		case it.TTL == 0:
			r.number(-1)
		default:
			r.number(int64(it.TTL.Round(unit) / unit))
		}
	})
}

var (
	// expireUnits maps each command to the option of SET whose argument has the same meaning.
	expireUnits = map[string]string{"EXPIRE": "EX", "PEXPIRE": "PX", "EXPIREAT": "EXAT", "PEXPIREAT": "PXAT"}
	expireIfs   = map[string]core.ExpireIf{"NX": core.IfNoTTL, "XX": core.IfTTL, "GT": core.IfLonger, "LT": core.IfShorter}
)

func readExpireOptions(args [][]byte) (cond core.ExpireIf, errText string) {
	for _, option := range args {
		bit := expireIfs[strings.ToUpper(string(option))]
		if bit == 0 {
			return 0, fmt.Sprintf("ERR Unsupported option %.64s", option)
		}
		cond |= bit
	}
	switch {
	case cond&core.IfNoTTL != 0 && cond != core.IfNoTTL:
		return 0, "ERR NX and XX, GT or LT options at the same time are not compatible"
	case cond&core.IfLonger != 0 && cond&core.IfShorter != 0:
		return 0, "ERR GT and LT options at the same time are not compatible"
	}
	return cond, ""
}

// planExpire plans EXPIRE, PEXPIRE, EXPIREAT and PEXPIREAT.
func planExpire(a [][]byte) (*plan, string) {
	cond, errText := readExpireOptions(a[3:])
	if errText != "" {
		return nil, errText
	}
	n, ok := machine.Integer(a[2])
	if !ok {
		return nil, errInteger
	}
	switch ttl, ok := ttlFor(n, expireUnits[strings.ToUpper(string(a[0]))], time.Now()); {
	case !ok:
		return nil, invalidExpireTime(string(a[0]))
	case ttl != elapsed:
		return one(client.Item{Kind: client.KindExpire, Key: a[1], TTL: ttl, ExpireIf: cond}, applied)
	case cond == 0:
		return planDel(a[:2])
	}
	return deleteIf(a[1], kvop.ExpireIf(cond)), ""
}

func applied(r *reply, it *client.ItemResult) { r.boolean(it.Applied) }

// deleteIf plans an EXPIRE with a condition and a time in the past, which deletes the key if the
// condition holds.
func deleteIf(key []byte, cond kvop.ExpireIf) *plan {
	return &plan{reads: [][]byte{key}, change: func(tx *client.Tx, r *reply) error {
		var now client.ItemResult
		if err := read(tx, &client.Item{Key: key, ReadTTL: true}, &now); err != nil {
			return err
		}
		expires := now.Found && cond.Holds(now.TTL, elapsed)
		if expires {
			tx.Delete(key)
		}
		r.boolean(expires)
		return nil
	}}
}

func planPersist(a [][]byte) (*plan, string) {
	return one(client.Item{Kind: client.KindExpire, Key: a[1]}, applied)
}

func planGetEx(a [][]byte) (*plan, string) {
	if len(a) == 2 {
		return planGet(a)
	}
	var expiry ttlOption
	for args, ok := a[2:], true; len(args) > 0; {
		if args, ok = expiry.read(args, "PERSIST"); !ok {
			return nil, errSyntax
		}
	}
	ttl, errText := expiry.ttl("getex")
	switch {
	case errText != "": // Redis only looks at the time if the key exists
		return one(client.Item{Kind: client.KindGet, Key: a[1]}, func(r *reply, it *client.ItemResult) {
			if it.Found {
				r.fail(errText)
			} else {
				r.null()
			}
		})
	case ttl == elapsed:
		return planGetDel(a)
	}
	return swap(client.Item{Kind: client.KindExpire, Key: a[1], TTL: ttl})
}
