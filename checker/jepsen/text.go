package jepsen

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// hexMark begins strings in hexadecimal (EDN-4).
const hexMark = "hex:"

// maxComposite bounds the text of a collection that serves as one key or element.
const maxComposite = 64 << 10

// fromBytes returns a key or value as a string for EDN.
func fromBytes(s string) string {
	if utf8.ValidString(s) && !strings.HasPrefix(s, hexMark) {
		return s
	}
	return hexMark + hex.EncodeToString([]byte(s))
}

func fromString(s string) (string, error) {
	coded, ok := strings.CutPrefix(s, hexMark)
	if !ok {
		return s, nil
	}
	b, err := hex.DecodeString(coded)
	if err != nil {
		return "", fmt.Errorf("%q begins with %q, but is not hexadecimal", form(s), hexMark)
	}
	return string(b), nil
}

// texts turns keys or values into text. 1 and "1" are different: where both occur, the string keeps
// its quotes.
//
// Finding such pairs needs a map of all texts, so a conversion takes up to three passes. The first
// records only how texts begin, which settles it for nearly all files. The second fills the map,
// and the third adds the quotes.
type texts struct {
	// initials has the classes of the first bytes of strings, and of other forms.
	initials [2]uint8
	// seen has for each text whether it was a string, and whether it was another form.
	seen map[string][2]bool
	// both is set if some text was both, and quote in the pass after that was found.
	both, quote bool
}

// again reports after a pass whether another one is needed.
func (t *texts) again() bool {
	switch {
	case t.seen == nil && t.initials[0]&t.initials[1] != 0:
		t.seen = make(map[string][2]bool)
	case t.both && !t.quote:
		t.quote = true
	default:
		return false
	}
	return true
}

// scalar returns the text of a number, string, keyword or symbol.
func (t *texts) scalar(f form) (string, error) {
	if f == null || f.isComposite() || f.isTagged() && f[len(f)-1] != '"' {
		return "", fmt.Errorf("%s stands where a single value is expected; known are numbers, strings, keywords and symbols", f)
	}
	return t.any(f)
}

// any returns the text of a scalar, or of a collection that counts as one value.
func (t *texts) any(f form) (text string, err error) {
	kind := 1
	switch text = string(f); {
	case f.isString():
		kind = 0
		if strings.HasPrefix(text[1:], hexMark) {
			text, err = fromString(f.unquoted())
		} else {
			text = f.unquoted()
		}
	case f == "...":
		err = errors.New("a collection ends in ..., so it was shortened when it was printed: write the history without *print-length*")
	case f.isTagged() && f[len(f)-1] != '"':
		err = fmt.Errorf("%s is the printed form of an object, which does not show its value", f)
	case f.isComposite() && len(f) > maxComposite:
		err = fmt.Errorf("%s is longer than %d KiB, which is too long for one key or element", f, maxComposite>>10)
	case f.isComposite():
		text = f.sorted()
	}
	t.initials[kind] |= initial(text)
	if t.seen == nil || err != nil {
		return text, err
	}
	seen := t.seen[text]
	if !seen[kind] {
		seen[kind] = true
		t.seen[text], t.both = seen, t.both || seen[0] && seen[1]
	}
	if t.quote && kind == 0 && (seen[1] || strings.HasPrefix(text, `"`)) {
		return strconv.Quote(text), nil
	}
	return text, nil
}

// initial returns a bit for the class of a text's first byte.
func initial(text string) uint8 {
	switch {
	case text == "":
		return 0
	case text[0] >= '0' && text[0] <= '9':
		return 1
	case text[0] == ':':
		return 2
	}
	return 4
}
