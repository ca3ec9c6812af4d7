package maelstrom

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/attack/driver/wire"
)

// message is one line of the protocol.
type message struct {
	ID   int64           `json:"id"`
	Src  string          `json:"src"`
	Dest string          `json:"dest"`
	Body json.RawMessage `json:"body"`
}

// fields is a body under construction.
type fields = wire.Body

// body is a received body. Unlike a struct, a map distinguishes absent fields from null, and
// matches names exactly.
type body map[string]json.RawMessage

// parseMessage decodes a line of a node's output. The nodes may put anything into the bodies that
// they send each other, so the body only has to be an object.
func parseMessage(line []byte) (message, error) {
	var parts body
	if err := json.Unmarshal(line, &parts); err != nil || parts == nil {
		return message{}, errors.New("is not a JSON object; standard output is only for messages, one per line, so log to standard error")
	}
	m := message{Body: parts["body"]}
	switch {
	case parts.decode("src", &m.Src) != nil || m.Src == "":
		return m, errors.New(`has no "src"; use the "node_id" of the init message`)
	case parts.decode("dest", &m.Dest) != nil || m.Dest == "":
		return m, errors.New(`has no "dest"; a reply goes to the "src" of the request`)
	case !bytes.HasPrefix(m.Body, []byte("{")):
		return m, errors.New(`has no "body" that is an object`)
	}
	return m, nil
}

// body decodes the body, which parseMessage or encode has shown to be an object.
func (m message) body() body {
	var b body
	_ = json.Unmarshal(m.Body, &b)
	return b
}

// has reports whether a field is present and not null.
func (b body) has(name string) bool { return b[name] != nil && string(b[name]) != "null" }

// decode reads a required field.
func (b body) decode(name string, into any) error {
	if !b.has(name) {
		return fmt.Errorf("has no %q", name)
	}
	if err := json.Unmarshal(b[name], into); err != nil {
		return fmt.Errorf("has a %q of the wrong type", name)
	}
	return nil
}

// decodeCollection reads a required list or map. It takes null for an empty one, which is how Go
// programs encode it.
func (b body) decodeCollection(name string, into any) error {
	if string(b[name]) == "null" {
		return nil
	}
	return b.decode(name, into)
}

// text returns a field that is a string, or "".
func (b body) text(name string) (s string) {
	_ = b.decode(name, &s)
	return s
}

// encode returns the JSON of a value that consists of maps, slices, numbers, strings and valid
// JSON, for which encoding cannot fail.
func encode(v any) json.RawMessage {
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		panic(err)
	}
	return bytes.TrimSuffix(out.Bytes(), []byte("\n"))
}

// canonical returns a text that is equal for equal JSON values, whatever their spacing, escapes and
// order of fields. Numbers keep all their digits. An absent value is null.
func canonical(raw json.RawMessage) string {
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.UseNumber()
	var v any
	if dec.Decode(&v) != nil {
		return "null"
	}
	return string(encode(v))
}

// numbered returns the number in a name such as c7.
func numbered(name, prefix string) (int, bool) {
	digits, ok := strings.CutPrefix(name, prefix)
	n, err := strconv.Atoi(digits)
	return n, ok && err == nil && n >= 0 && strconv.Itoa(n) == digits
}

// maxExcerpt is the number of bytes of a node's text that a message shows.
const maxExcerpt = 300

// excerpt shortens a node's text, and replaces the characters that could control a terminal.
func excerpt[T ~string | ~[]byte](text T) string {
	s := string(text[:min(len(text), maxExcerpt)])
	if len(text) > maxExcerpt {
		s += "…"
	}
	return strings.Map(func(r rune) rune {
		if !strconv.IsPrint(r) {
			return '?'
		}
		return r
	}, s)
}
