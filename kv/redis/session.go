package redis

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/resp"
)

// redisVersion is the version of Redis that this package imitates. Valkey reports the same version.
const redisVersion = "7.2.4"

// maxName bounds the name of a client, which is part of its allowance of memory.
const maxName = 4 << 10

func (c *conn) ping(a [][]byte, r *reply) {
	switch len(a) {
	case 1:
		r.text("PONG")
	case 2:
		r.bulk(a[1])
	default:
		r.fail(wrongArity("ping"))
	}
}

func (c *conn) echo(a [][]byte, r *reply) { r.bulk(a[1]) }

func (c *conn) selectDB(a [][]byte, r *reply) {
	if errText := checkDB(a[1]); errText != "" {
		r.fail(errText)
		return
	}
	r.ok()
}

// checkDB returns the error reply unless number names the only database.
func checkDB(number []byte) (errText string) {
	switch n, ok := machine.Integer(number); {
	case !ok:
		return errInteger
	case n != 0:
		return "ERR DB index is out of range: there is only database 0"
	}
	return ""
}

// planTime plans TIME. It is a plan so that a transaction reads the clock when it is executed.
func planTime([][]byte) (*plan, string) {
	return &plan{batchable: true, render: func(r *reply, _ *results) {
		now := time.Now()
		r.array(2)
		r.bulk(strconv.AppendInt(nil, now.Unix(), 10))
		r.bulk(strconv.AppendInt(nil, int64(now.Nanosecond()/1000), 10))
	}}, ""
}

// hello selects the protocol version: HELLO [2|3 [AUTH user password] [SETNAME name]].
func (c *conn) hello(a [][]byte, r *reply) {
	version, name := c.version, c.name
	if len(a) > 1 {
		n, ok := machine.Integer(a[1])
		if !ok || n < int64(resp.V2) || n > int64(resp.V3) {
			r.fail("NOPROTO unsupported protocol version")
			return
		}
		version = resp.Version(n)
	}
	var login [][]byte
	for i := 2; i < len(a); {
		switch option := strings.ToUpper(string(a[i])); {
		case option == "AUTH" && i+2 < len(a):
			login = a[i+1 : i+3]
			i += 3
		case option == "SETNAME" && i+1 < len(a) && isName(a[i+1]):
			name = string(a[i+1])
			i += 2
		default:
			r.fail(errSyntax)
			return
		}
	}
	if login != nil {
		if errText := c.login(string(login[0]), login[1]); errText != "" {
			r.fail(errText)
			return
		}
	}
	if !c.authenticated.Load() {
		r.fail(errNoAuth)
		return
	}
	c.version, c.name, r.version = version, name, version
	r.data = version.AppendMap(r.data, 7)
	for _, field := range [][2]string{{"server", "redis"}, {"version", redisVersion}, {"mode", "standalone"}, {"role", "master"}} {
		r.bulk([]byte(field[0]))
		r.bulk([]byte(field[1]))
	}
	r.bulk([]byte("proto"))
	r.number(int64(version))
	r.bulk([]byte("id"))
	r.number(c.id)
	r.bulk([]byte("modules"))
	r.array(0)
}

// isName reports whether name is a valid name for a client.
func isName(name []byte) bool {
	return len(name) <= maxName && !slices.ContainsFunc(name, func(b byte) bool { return b < '!' || b > '~' })
}

// client implements the subcommands of CLIENT that libraries send when they connect. All others
// must fail: a library that could enable TRACKING would trust its cache.
func (c *conn) client(a [][]byte, r *reply) {
	switch sub := strings.ToUpper(string(a[1])); {
	case sub == "ID" && len(a) == 2:
		r.number(c.id)
	case sub == "GETNAME" && len(a) == 2 && c.name == "":
		r.null()
	case sub == "GETNAME" && len(a) == 2:
		r.bulk([]byte(c.name))
	case sub == "SETNAME" && len(a) == 3 && len(a[2]) > maxName:
		r.fail(fmt.Sprintf("ERR the name is too long: at most %d bytes are possible", maxName))
	case sub == "SETNAME" && len(a) == 3 && !isName(a[2]):
		r.fail("ERR Client names cannot contain spaces, newlines or special characters.")
	case sub == "SETNAME" && len(a) == 3:
		c.name = string(a[2])
		r.ok()
	case sub == "SETINFO" && len(a) == 4:
		setInfo(a[2], a[3], r)
	default:
		r.fail(unknownSub("CLIENT", a[1]))
	}
}

// setInfo implements CLIENT SETINFO. It drops the information, which only CLIENT LIST would show.
func setInfo(attribute, value []byte, r *reply) {
	switch {
	case !strings.EqualFold(string(attribute), "LIB-NAME") && !strings.EqualFold(string(attribute), "LIB-VER"):
		r.fail(fmt.Sprintf("ERR Unrecognized option '%.64s'", attribute))
	case !isName(value):
		r.fail(fmt.Sprintf("ERR %s cannot contain spaces, newlines or special characters.", attribute))
	default:
		r.ok()
	}
}

func unknownSub(command string, sub []byte) string {
	return fmt.Sprintf("ERR unknown subcommand or wrong number of arguments for '%s %.64s'", command, sub)
}

// settings are the configuration parameters that tools ask for.
var settings = [][2]string{{"save", ""}, {"appendonly", "yes"}}

func (c *conn) config(a [][]byte, r *reply) {
	if !strings.EqualFold(string(a[1]), "GET") || len(a) < 3 {
		r.fail(unknownSub("CONFIG", a[1]))
		return
	}
	var found [][2]string
	for _, s := range settings {
		for _, pattern := range a[2:] {
			if strings.EqualFold(string(pattern), s[0]) {
				s[0] = string(pattern) // Redis repeats a name as the client spelled it
			} else if len(pattern) > maxPattern || !matches(bytes.ToLower(pattern), []byte(s[0])) {
				continue
			}
			found = append(found, s)
			break
		}
	}
	r.data = r.version.AppendMap(r.data, len(found))
	for _, s := range found {
		r.bulk([]byte(s[0]))
		r.bulk([]byte(s[1]))
	}
}

// describe implements COMMAND, with the subcommands COUNT and INFO. redis-cli falls back to its
// built-in help if DOCS fails.
func (c *conn) describe(a [][]byte, r *reply) {
	sub := ""
	if len(a) > 1 {
		sub = strings.ToUpper(string(a[1]))
	}
	switch {
	case sub == "COUNT" && len(a) == 2:
		r.number(int64(len(commands)))
	case sub == "" || sub == "INFO" && len(a) == 2:
		r.array(len(commands))
		for name, cmd := range commands {
			r.command(name, cmd)
		}
	case sub == "INFO":
		r.array(len(a) - 2)
		for _, name := range a[2:] {
			r.command(strings.ToLower(string(name)), find(name))
		}
	default:
		r.fail(unknownSub("COMMAND", a[1]))
	}
}

func (r *reply) command(name string, cmd *command) {
	if cmd == nil {
		r.data = r.version.AppendNullArray(r.data)
		return
	}
	r.array(6)
	r.bulk([]byte(name))
	r.number(int64(cmd.arity))
	r.array(1)
	switch {
	case cmd.writes:
		r.text("write")
	case cmd.plan != nil:
		r.text("readonly")
	default:
		r.text("fast")
	}
	for _, n := range []int{cmd.first, cmd.last, cmd.step} {
		r.number(int64(n))
	}
}
