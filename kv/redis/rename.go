package redis

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
)

func init() {
	register(map[string]*command{
		"rename": writes(3, 2, 1, planRename), "renamenx": writes(3, 2, 1, planRename), "copy": writes(-3, 2, 1, planCopy),
	})
}

// copyKey copies the value and the remaining TTL of a key. found reports whether the source exists.
// Unless replace is set, it leaves an existing destination alone.
func copyKey(tx *client.Tx, from, to []byte, replace bool) (found, copied bool, err error) {
	var source client.ItemResult
	if err := read(tx, &client.Item{Key: from, ReadTTL: true}, &source); err != nil {
		return false, false, err
	}
	if !source.Found || bytes.Equal(from, to) {
		return source.Found, false, nil
	}
	if !replace {
		if old, err := tx.Get(to); err != nil || old != nil {
			return true, false, err
		}
	}
	tx.PutWithTTL(to, source.Value, source.TTL)
	return true, true, nil
}

// planRename plans RENAME and RENAMENX.
func planRename(a [][]byte) (*plan, string) {
	from, to, replace := a[1], a[2], strings.EqualFold(string(a[0]), "RENAME")
	return &plan{reads: [][]byte{from, to}, change: func(tx *client.Tx, r *reply) error {
		found, copied, err := copyKey(tx, from, to, replace)
		if err != nil {
			return err
		}
		if copied {
			tx.Delete(from)
		}
		switch {
		case !found:
			r.fail("ERR no such key")
		case replace:
			r.ok()
		default:
			r.boolean(copied)
		}
		return nil
	}}, ""
}

// planCopy plans COPY source destination [DB 0] [REPLACE].
func planCopy(a [][]byte) (*plan, string) {
	from, to, replace := a[1], a[2], false
	for i := 3; i < len(a); i++ {
		switch option := strings.ToUpper(string(a[i])); {
		case option == "REPLACE":
			replace = true
		case option == "DB" && i+1 < len(a):
			i++
			if errText := checkDB(a[i]); errText != "" {
				return nil, errText
			}
		default:
			return nil, errSyntax
		}
	}
	if bytes.Equal(from, to) {
		return nil, "ERR source and destination objects are the same"
	}
	return &plan{
		reads:  [][]byte{from, to},
		permit: func(p *auth.Permit) error { return cmp.Or(p.CheckKey(from, auth.Read), p.CheckKey(to, auth.Data)) },
		change: func(tx *client.Tx, r *reply) error {
			_, copied, err := copyKey(tx, from, to, replace)
			if err == nil {
				r.boolean(copied)
			}
			return err
		},
	}, ""
}
