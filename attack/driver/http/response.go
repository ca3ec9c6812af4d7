package http

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/wire"
)

// lookup returns the values at a JSON path, without nulls.
func lookup(body []byte, path string) ([]json.RawMessage, error) {
	if !json.Valid(body) {
		return nil, fmt.Errorf("the response is not JSON: %.200q", body)
	}
	found := []json.RawMessage{bytes.TrimSpace(body)}
	for name := range strings.FieldsFuncSeq(path, func(r rune) bool { return r == '.' }) {
		var next []json.RawMessage
		for _, value := range found {
			next = append(next, children(value, name)...)
		}
		found = next
	}
	return slices.DeleteFunc(found, func(v json.RawMessage) bool { return string(v) == "null" }), nil
}

// children returns the field or element of value that name selects, or all elements for "*".
func children(value json.RawMessage, name string) []json.RawMessage {
	var object map[string]json.RawMessage
	if json.Unmarshal(value, &object) == nil && object[name] != nil {
		return []json.RawMessage{object[name]}
	}
	var array []json.RawMessage
	if json.Unmarshal(value, &array) != nil || name == "*" {
		return array
	}
	if i, err := strconv.Atoi(name); err == nil && i >= 0 && i < len(array) {
		return array[i : i+1]
	}
	return nil
}

// truthy returns the text of the first value at a path that is neither false, 0 nor empty, or "".
func truthy(body []byte, path string) (string, error) {
	found, err := lookup(body, path)
	for _, value := range found {
		if text := wire.Text(value); !slices.Contains([]string{"", "false", "0", "[]", "{}"}, text) {
			return text, nil
		}
	}
	return "", err
}

// values returns the values of a response. If list is set, lists are replaced by their elements.
func (r *Request) values(body []byte, list bool) (values []string, err error) {
	switch text := string(bytes.TrimSpace(body)); {
	case r.Value != "" || list && strings.HasPrefix(text, "["):
		found, err := lookup(body, r.Value)
		if err != nil {
			return nil, err
		}
		for _, value := range found {
			elements := []json.RawMessage{value}
			if list && value[0] == '[' {
				elements = children(value, "*")
			}
			for _, element := range elements {
				values = append(values, wire.Text(element))
			}
		}
	case list:
		values = strings.FieldsFunc(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
	case text != "":
		values = []string{text}
	}
	for i := 0; r.Base64 && i < len(values); i++ {
		decoded, err := base64.StdEncoding.DecodeString(values[i])
		if err != nil {
			return nil, fmt.Errorf("the value is not in base64: %.80q", values[i])
		}
		values[i] = string(decoded)
	}
	return values, nil
}

// integer returns the value of a response as an integer, or 0 if there is none.
func (r *Request) integer(body []byte) (int64, error) {
	values, err := r.values(body, false)
	if len(values) == 0 {
		return 0, err
	}
	n, err := strconv.ParseInt(values[0], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("the value is not an integer: %.80q", values[0])
	}
	return n, nil
}

// negative reports whether a status means that the key is missing or the condition does not hold.
func (r *Request) negative(kind driver.Kind, status int) bool {
	missing := slices.Contains(r.Missing, status) || r.Missing == nil && status == 404
	switch kind {
	case driver.Read, driver.Members, driver.Count, driver.Dequeue, driver.CAS, driver.Release:
		return missing || slices.Contains(r.Conflict, status)
	}
	return slices.Contains(r.Conflict, status)
}

// interpret returns the result of an operation whose response has a successful status.
func (r *Request) interpret(kind driver.Kind, body []byte) (result driver.Result, err error) {
	for path := range strings.FieldsSeq(r.Error) {
		if text, err := truthy(body, path); err != nil {
			return result, err
		} else if text != "" {
			return result, fmt.Errorf("the response has an error: %.300s", text)
		}
	}
	switch kind {
	case driver.Read, driver.Dequeue:
		var values []string
		if values, err = r.values(body, false); len(values) > 0 {
			result.Found, result.Value = true, values[0]
		}
	case driver.Members:
		result.Values, err = r.values(body, true)
	case driver.Count:
		result.Count, err = r.integer(body)
	case driver.CAS, driver.Acquire:
		if r.Applied != "" {
			if text, err := truthy(body, r.Applied); text == "" {
				return result, err
			}
		}
		result.Applied = true
		if kind == driver.Acquire && r.Value != "" {
			result.Token, err = r.integer(body)
		}
	}
	return result, err
}
