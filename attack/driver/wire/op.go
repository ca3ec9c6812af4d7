package wire

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/holdfastdb/holdfast/attack/driver"
)

// maxText is the length at which the text of an error reply is truncated.
const maxText = 500

var requestTypes = map[driver.Kind]string{
	driver.Read: "read", driver.Write: "write", driver.CAS: "cas",
	driver.Insert: "add", driver.Members: "read",
	driver.Add: "add", driver.Count: "read",
	driver.Enqueue: "enqueue", driver.Dequeue: "dequeue",
	driver.Txn:     "txn",
	driver.Acquire: "acquire", driver.Release: "release",
}

// KeyFunc returns the JSON value for a key in an operation of some kind, or nil to omit the key.
// In a transaction, the Text of that value must be the key.
type KeyFunc func(kind driver.Kind, key string) any

// Request returns the body for an operation, without msg_id. If keys is nil, keys are strings.
func Request(op driver.Op, keys KeyFunc) (Body, error) {
	if requestTypes[op.Kind] == "" {
		return nil, fmt.Errorf("the protocol has no message for the operation %q", op.Kind)
	}
	if keys == nil {
		keys = func(_ driver.Kind, key string) any { return key }
	}
	body := Body{"type": requestTypes[op.Kind]}
	if op.Kind != driver.Txn {
		if key := keys(op.Kind, op.Key); key != nil {
			body["key"] = key
		}
	}
	switch op.Kind {
	case driver.Write, driver.Enqueue:
		body["value"] = Value(op.Value)
	case driver.CAS:
		body["from"], body["to"] = Value(op.From), Value(op.Value)
	case driver.Insert:
		body["element"] = Value(op.Value)
	case driver.Add:
		body["delta"] = op.Delta
	case driver.Txn:
		steps := make([][3]any, len(op.Steps))
		for i, step := range op.Steps {
			steps[i] = [3]any{step.Kind, keys(op.Kind, step.Key), nil}
			if step.Kind != driver.StepRead {
				steps[i][2] = Value(step.Value)
			}
		}
		body["txn"] = steps
	}
	return body, nil
}

// Value returns a value as a number if it is a decimal integer, and otherwise as a string.
func Value(s string) any {
	if n, err := strconv.ParseInt(s, 10, 64); err == nil && strconv.FormatInt(n, 10) == s {
		return n
	}
	return s
}

// Text returns the content of a JSON string, and the text of any other JSON value (WIRE-3).
func Text(raw json.RawMessage) string {
	var s string
	if bytes.HasPrefix(raw, []byte(`"`)) && json.Unmarshal(raw, &s) == nil {
		return s
	}
	return string(raw)
}

func isNull(raw json.RawMessage) bool { return raw == nil || string(raw) == "null" }

// Check returns nil if body is a reply of the type requestType+"_ok". For an error reply it returns
// an *Error, which is wrapped by driver.Failed if it is definite. Any other reply is a
// *driver.FatalError.
//
// An error without a code has the code 0, because Maelstrom's Go library omits that value. An error
// whose code is not an integer is not an *Error, and leaves the outcome unknown.
func Check(requestType string, body json.RawMessage) error {
	var reply struct {
		Type string          `json:"type"`
		Code json.RawMessage `json:"code"`
		Text json.RawMessage `json:"text"`
	}
	switch err := unmarshal(body, &reply); {
	case err != nil:
		return malformed(requestType, body, err)
	case reply.Type == requestType+"_ok":
		return nil
	case reply.Type != "error":
		return malformed(requestType, body, fmt.Errorf(`its type must be "%s_ok" or "error"`, requestType))
	}
	e := &Error{Code: CodeTimeout}
	if !isNull(reply.Text) {
		e.Text = fmt.Sprintf("%.*s", maxText, Text(reply.Text))
	}
	if !isNull(reply.Code) && json.Unmarshal(reply.Code, &e.Code) != nil {
		return fmt.Errorf("error %.*s (the code is not an integer): %s", maxText, reply.Code, e.Text)
	}
	if e.Definite() {
		return driver.Failed(e, fmt.Sprintf("the protocol defines error %d (%s) as definite", e.Code, codeNames[e.Code]))
	}
	return e
}

func malformed(requestType string, body json.RawMessage, err error) error {
	return driver.Fatalf("the reply to %s is invalid, because %w: %.*s", requestType, err, maxText, body)
}

// Reply decodes the body of the reply to an operation. Its errors are those of Check, except that a
// missing key is the result of a read or cas, and a failed precondition is the result of a cas or
// acquire.
func Reply(op driver.Op, body json.RawMessage) (driver.Result, error) {
	if err := Check(requestTypes[op.Kind], body); err != nil {
		if e, ok := errors.AsType[*Error](err); ok && isResult(op.Kind, e.Code) {
			return driver.Result{}, nil
		}
		return driver.Result{}, err
	}
	result, err := decode(op, body)
	if err != nil {
		return driver.Result{}, malformed(requestTypes[op.Kind], body, err)
	}
	return result, nil
}

func isResult(kind driver.Kind, code int) bool {
	switch kind {
	case driver.Read, driver.Members, driver.Count, driver.Dequeue:
		return code == CodeKeyDoesNotExist
	case driver.CAS:
		return code == CodeKeyDoesNotExist || code == CodePreconditionFailed
	case driver.Acquire:
		return code == CodePreconditionFailed
	}
	return false
}

func decode(op driver.Op, body json.RawMessage) (result driver.Result, err error) {
	var reply struct {
		Value    json.RawMessage     `json:"value"`
		Txn      [][]json.RawMessage `json:"txn"`
		Acquired *bool               `json:"acquired"`
		Token    int64               `json:"token"`
	}
	if err := unmarshal(body, &reply); err != nil {
		return result, err
	}
	if requestTypes[op.Kind] == "read" || op.Kind == driver.Dequeue {
		if reply.Value == nil {
			return result, errors.New(`it has no "value"`)
		}
		if isNull(reply.Value) {
			return result, nil
		}
	}
	switch op.Kind {
	case driver.Read, driver.Dequeue:
		result.Found, result.Value = true, Text(reply.Value)
	case driver.CAS:
		result.Applied = true
	case driver.Members:
		var ok bool
		if result.Values, ok = elements(reply.Value); !ok {
			err = errors.New(`its "value" is not a list`)
		}
	case driver.Count:
		if result.Count, err = strconv.ParseInt(Text(reply.Value), 10, 64); err != nil {
			err = errors.New(`its "value" is not an integer`)
		}
	case driver.Txn:
		result.Steps, err = decodeSteps(op.Steps, reply.Txn)
	case driver.Acquire:
		if reply.Acquired == nil {
			return result, errors.New(`it has no "acquired"`)
		}
		result.Applied, result.Token = *reply.Acquired, reply.Token
	}
	return result, err
}

func elements(raw json.RawMessage) (values []string, isList bool) {
	var list []json.RawMessage
	if json.Unmarshal(raw, &list) != nil {
		return nil, false
	}
	for _, element := range list {
		values = append(values, Text(element))
	}
	return values, true
}

// decodeSteps returns the steps of a request with the results of their reads. The reply must repeat
// each step, or else the result of a read could be attributed to the wrong key (WIRE-4).
func decodeSteps(request []driver.Step, reply [][]json.RawMessage) ([]driver.Step, error) {
	if len(reply) != len(request) {
		return nil, fmt.Errorf(`its "txn" has %d steps instead of %d`, len(reply), len(request))
	}
	steps := make([]driver.Step, len(request))
	for i, step := range request {
		if len(reply[i]) != 3 || Text(reply[i][0]) != string(step.Kind) {
			return nil, fmt.Errorf("step %d does not have the form [%q, key, value]", i+1, step.Kind)
		}
		key, value := reply[i][1], reply[i][2]
		if Text(key) != step.Key {
			return nil, fmt.Errorf("step %d has the key %.40s instead of %s", i+1, key, step.Key)
		}
		if step.Kind == driver.StepRead {
			var isList bool
			if step.Values, isList = elements(value); !isList {
				step.Values = []string{Text(value)}
			}
		} else if Text(value) != step.Value {
			return nil, fmt.Errorf("step %d has the value %.40s instead of %s", i+1, value, step.Value)
		}
		steps[i] = step
	}
	return steps, nil
}
