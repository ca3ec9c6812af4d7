package history_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
)

// requireNoGoTerms fails if an error repeats a message of encoding/json or encoding/base64.
func requireNoGoTerms(t *testing.T, err error) {
	t.Helper()
	for _, term := range []string{"json: ", "Go struct", "Go value", "invalid character", "unexpected EOF", "unexpected end", "illegal base64"} {
		require.NotContains(t, err.Error(), term)
	}
}

// Goal: HIS-5, a line that cannot be decoded is explained by its field, what was found and what is
// expected. Method: one mistake for each type of field and each kind of syntax error.
func TestUndecodableLinesAreExplained(t *testing.T) {
	const second = `{"format":"holdfast-history","version":2}` + "\n"
	for text, want := range map[string]string{
		`{"format":"holdfast-history","version":"1"}`:                `line 1: the field "version" must be a 64-bit integer, without quotes, fraction or exponent, but it is "1"`,
		`{"format":"holdfast-history","version":1,"labels":{"a":1}}`: `line 1: the field "labels" must be an array, but it is {"a":1}`,
		`{"version":"x"}`:                                   "line 1: not a history",
		"{\n\"format\":\"holdfast-history\"":                "line 1: the line is empty or ends in the middle of an object",
		`{"format":"holdfast-history","version":1},`:        "line 1: there is something after the object (,)",
		second + `{"id":1,"value":5}`:                       `line 2: the field "value" must be a string in double quotes, but it is 5`,
		second + `{"client":-1}`:                            `the field "client" must be a non-negative 64-bit integer`,
		second + `{"call":1.5e3}`:                           "but it is 1.5e3",
		second + `{"return":99999999999999999999}`:          `the field "return" must be a 64-bit integer`,
		second + `{"found":"true"}`:                         `the field "found" must be true or false, but it is "true"`,
		second + `{"key_b64":"a b"}`:                        `the field "key_b64" must be a string in base64`,
		second + `{"ops":[{},{"list":["a",2]}]}`:            `the field "ops[1].list[1]" must be a string in double quotes, but it is 2`,
		second + `{"ops":[["r",1]]}`:                        `the field "ops[0]" must be an object`,
		second + `{"ops":[{"pairs":[{"val":"x"}]}]}`:        `unknown field "ops[0].pairs[0].val"; known are key, value, list, version`,
		second + `{"ID":1,"op":"get"}`:                      `unknown field "op"; known are id, client, kind`,
		second + `{"id":1,"kind":"get"}`:                    "line 2: outcome is missing, which must be one of ok, failed, unknown",
		second + ` [1]`:                                     "line 2: the line must be a JSON object, but it is [1]",
		second + `{'id':1}`:                                 "line 2: not valid JSON in column 2: a field name in double quotes is expected, but the line continues with 'id':1}",
		second + `{"key":"ä" "id":1}`:                       "column 12: a comma or a closing brace is expected",
		second + `{"id" 1}`:                                 "a colon is expected",
		second + `{"found":True}`:                           "true or false) is expected, but the line continues with True}",
		second + `{"key":"C:\data"}`:                        "an escape such as",
		second + `{"key":"\u00g0"}`:                         "column 13: an escape such as",
		second + `{"ops":[1 2]}`:                            "column 11: a comma or a closing bracket is expected",
		second + `{"id":1,}`:                                "column 9: a field name in double quotes is expected",
		second + `{"id":-x}`:                                "column 8: a digit is expected",
		second + `{"found":tru}`:                            "column 13: a value",
		second + "{\"key\":\"a\tb\"}":                       "a closing quote",
		second + `{"id":"` + strings.Repeat("é", 99) + `"}`: "é…",
	} {
		_, err := history.Read(strings.NewReader(text))
		require.ErrorContains(t, err, want, text)
		requireNoGoTerms(t, err)
	}
}
