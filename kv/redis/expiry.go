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

// units are the units of the options of SET.
var units = map[string]time.Duration{"EX": time.Second, "PX": time.Millisecond, "EXAT": time.Second, "PXAT": time.Millisecond}

// lifetime is how long a key shall live, from the argument of an option of SET.
func lifetime(number []byte, option, command string) (ttl time.Duration, wrong string) {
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

// setOptions are those of SET.
type setOptions struct {
	nx, xx, get, keep bool
	ttl               time.Duration
}

func readSetOptions(args [][]byte) (o setOptions, wrong string) {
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
			if o.ttl, wrong = lifetime(args[i], option, "set"); wrong != "" {
				return o, wrong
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
	o, wrong := readSetOptions(a[3:])
	it := client.Item{Kind: client.KindPut, Key: key, Value: value, TTL: o.ttl, KeepTTL: o.keep}
	switch {
	case wrong != "":
		return nil, wrong
	case o.xx:
		return replace(it, o.get), ""
	case o.nx:
		return &plan{
			items: []client.Item{{Kind: client.KindPutIfAbsent, Key: key, Value: value, TTL: o.ttl}}, returnsValue: o.get,
			answer: func(r *reply, a *answer) {
				switch {
				case !a.refused && !o.get:
					r.ok()
				case a.refused && o.get:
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
			putInside(tx, &it)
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

// planTTL is TTL and PTTL.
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
	// expireLike has the option of SET that takes the same time as a command.
	expireLike = map[string]string{"EXPIRE": "EX", "PEXPIRE": "PX", "EXPIREAT": "EXAT", "PEXPIREAT": "PXAT"}
	expireIfs  = map[string]core.ExpireIf{"NX": core.IfNoTTL, "XX": core.IfTTL, "GT": core.IfLonger, "LT": core.IfShorter}
)

func readExpireOptions(args [][]byte) (cond core.ExpireIf, wrong string) {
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

// planExpire is EXPIRE and its relatives.
func planExpire(a [][]byte) (*plan, string) {
	cond, wrong := readExpireOptions(a[3:])
	if wrong != "" {
		return nil, wrong
	}
	option := expireLike[strings.ToUpper(string(a[0]))]
	ttl, wrong := lifetime(a[2], option, string(a[0]))
	switch {
	case wrong == "":
		return one(client.Item{Kind: client.KindExpire, Key: a[1], TTL: ttl, ExpireIf: cond}, applied)
	case !isPast(a[2], option):
		return nil, wrong
	case cond == 0:
		return planDel(a[:2])
	}
	return eraseIf(a[1], kvop.ExpireIf(cond)), ""
}

func applied(r *reply, it *client.ItemResult) { r.truth(it.Applied) }

// isPast tells whether the argument of an option of SET is a time that is over.
func isPast(number []byte, option string) bool {
	n, ok := machine.Integer(number)
	return ok && (n <= 0 || strings.HasSuffix(option, "AT") && n <= time.Now().UnixNano()/int64(units[option]))
}

// eraseIf is EXPIRE with options and a time that is over.
func eraseIf(key []byte, cond kvop.ExpireIf) *plan {
	return &plan{reads: [][]byte{key}, change: func(tx *client.Tx, r *reply) error {
		var now client.ItemResult
		if err := read(tx, &client.Item{Key: key, ReadTTL: true}, &now); err != nil {
			return err
		}
		ends := now.Found && cond.Holds(now.TTL, -1)
		if ends {
			tx.Erase(key)
		}
		r.truth(ends)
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
	it, wrong := client.Item{Kind: client.KindExpire, Key: a[1]}, ""
	switch option := strings.ToUpper(string(a[2])); {
	case len(a) == 4 && units[option] != 0:
		it.TTL, wrong = lifetime(a[3], option, "getex")
	case len(a) != 3 || option != "PERSIST":
		wrong = errSyntax
	}
	if wrong != "" {
		return nil, wrong
	}
	return swap(it)
}
