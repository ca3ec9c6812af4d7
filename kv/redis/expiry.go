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

// parseTTL converts the argument of a TTL option of SET into a TTL.
func parseTTL(number []byte, option, command string) (ttl time.Duration, errText string) {
	n, ok := machine.Integer(number)
	if !ok {
		return 0, errInteger
	}
	unit := units[option]
	if n > 0 && n <= math.MaxInt64/int64(unit) {
		ttl = time.Duration(n) * unit
		if strings.HasSuffix(option, "AT") {
			ttl = time.Until(time.Unix(0, int64(ttl)))
		}
	}
	if ttl <= 0 || ttl > kvop.MaxTTL {
		return 0, fmt.Sprintf("ERR invalid expire time in '%s' command: it must be in the next 10 years", strings.ToLower(command))
	}
	return ttl, ""
}

// setOptions are the options of SET.
type setOptions struct {
	nx, xx, get, keep bool
	ttl               time.Duration
}

func readSetOptions(args [][]byte) (o setOptions, errText string) {
	for i := 0; i < len(args); i++ {
		switch option := strings.ToUpper(string(args[i])); option {
		case "NX":
			o.nx = true
		case "XX":
			o.xx = true
		case "GET":
			o.get = true
		case "KEEPTTL":
			o.keep = true
		case "EX", "PX", "EXAT", "PXAT":
			if i++; i == len(args) || o.ttl != 0 {
				return o, errSyntax
			}
			if o.ttl, errText = parseTTL(args[i], option, "set"); errText != "" {
				return o, errText
			}
		default:
			return o, errSyntax
		}
	}
	if o.nx && o.xx || o.keep && o.ttl != 0 {
		return o, errSyntax
	}
	return o, ""
}

func planSet(a [][]byte) (*plan, string) {
	key, value := a[1], a[2]
	o, errText := readSetOptions(a[3:])
	it := client.Item{Kind: client.KindPut, Key: key, Value: value, TTL: o.ttl, KeepTTL: o.keep}
	switch {
	case errText != "":
		return nil, errText
	case o.xx:
		return replace(it, o.get), ""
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

// replace writes a key only if it exists.
func replace(it client.Item, get bool) *plan {
	key := it.Key
	return &plan{reads: [][]byte{key}, change: func(tx *client.Tx, r *reply) error {
		old, err := tx.Get(key)
		if err != nil {
			return err
		}
		if old != nil {
			putInTxn(tx, &it)
		}
		switch {
		case old == nil:
			r.null()
		case get:
			r.bulk(old)
		default:
			r.ok()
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
	option := expireUnits[strings.ToUpper(string(a[0]))]
	ttl, errText := parseTTL(a[2], option, string(a[0]))
	switch {
	case errText == "":
		return one(client.Item{Kind: client.KindExpire, Key: a[1], TTL: ttl, ExpireIf: cond}, applied)
	case !isPast(a[2], option):
		return nil, errText
	case cond == 0:
		return planDel(a[:2])
	}
	return deleteIf(a[1], kvop.ExpireIf(cond)), ""
}

func applied(r *reply, it *client.ItemResult) { r.boolean(it.Applied) }

// isPast reports whether the argument of a TTL option of SET denotes a time in the past.
func isPast(number []byte, option string) bool {
	n, ok := machine.Integer(number)
	return ok && (n <= 0 || strings.HasSuffix(option, "AT") && n <= time.Now().UnixNano()/int64(units[option]))
}

// deleteIf plans an EXPIRE with a condition and a time in the past, which deletes the key if the
// condition holds.
func deleteIf(key []byte, cond kvop.ExpireIf) *plan {
	return &plan{reads: [][]byte{key}, change: func(tx *client.Tx, r *reply) error {
		var now client.ItemResult
		if err := read(tx, &client.Item{Key: key, ReadTTL: true}, &now); err != nil {
			return err
		}
		expires := now.Found && cond.Holds(now.TTL, -1)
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
	it, errText := client.Item{Kind: client.KindExpire, Key: a[1]}, ""
	switch option := strings.ToUpper(string(a[2])); {
	case len(a) == 4 && units[option] != 0:
		it.TTL, errText = parseTTL(a[3], option, "getex")
	case len(a) != 3 || option != "PERSIST":
		errText = errSyntax
	}
	if errText != "" {
		return nil, errText
	}
	return swap(it)
}
