package wire

import (
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/internal/drivertest"
)

var steps = []driver.Step{{Kind: driver.StepRead, Key: "x"}, {Kind: driver.StepAppend, Key: "y", Value: "2"}}

func TestRequest(t *testing.T) {
	for want, op := range map[string]driver.Op{
		`{"type":"cas","key":"k","from":1,"to":2}`:               {Kind: driver.CAS, Key: "k", From: "1", Value: "2"},
		`{"type":"write","key":"k","value":"01"}`:                {Kind: driver.Write, Key: "k", Value: "01"},
		`{"type":"add","key":"k","element":7}`:                   {Kind: driver.Insert, Key: "k", Value: "7"},
		`{"type":"add","key":"k","delta":-3}`:                    {Kind: driver.Add, Key: "k", Delta: -3},
		`{"type":"txn","txn":[["r","x",null],["append","y",2]]}`: {Kind: driver.Txn, Steps: steps},
	} {
		body, err := Request(op, nil)
		require.NoError(t, err)
		line, err := Encode("c1", "n1", body)
		require.NoError(t, err)
		require.JSONEq(t, `{"src":"c1","dest":"n1","body":`+want+`}`, string(line))
	}
	body, err := Request(driver.Op{Kind: driver.Count, Key: "k"}, func(driver.Kind, string) any { return nil })
	require.NoError(t, err)
	require.Equal(t, Body{"type": "read"}, body)
}

// WIRE-2, WIRE-3, WIRE-4
func TestReply(t *testing.T) {
	read := func(values ...string) driver.Result {
		return driver.Result{Steps: []driver.Step{{Kind: driver.StepRead, Key: "x", Values: values}, steps[1]}}
	}
	for _, c := range []struct {
		kind          driver.Kind
		body, outcome string
		want          driver.Result
	}{
		{driver.Read, `{"type":"read_ok","value":9007199254740993}`, "ok", driver.Result{Found: true, Value: "9007199254740993"}},
		{driver.Read, `{"type":"read_ok","value":"junk"}`, "ok", driver.Result{Found: true, Value: "junk"}},
		{driver.Read, `{"type":"read_ok","value":null}`, "ok", driver.Result{}},
		{driver.Read, `{"type":"read_ok"}`, "fatal", driver.Result{}},
		{driver.Read, `{"type":"error","code":20}`, "ok", driver.Result{}},
		{driver.CAS, `{"type":"cas_ok"}`, "ok", driver.Result{Applied: true}},
		{driver.CAS, `{"type":"error","code":22}`, "ok", driver.Result{}},
		{driver.Write, `{"type":"error","code":22}`, "failed", driver.Result{}},
		{driver.Write, `{"type":"error","code":11,"text":{}}`, "failed", driver.Result{}},
		{driver.Write, `{"type":"error","code":0}`, "unknown", driver.Result{}},
		{driver.Write, `{"type":"error","code":13}`, "unknown", driver.Result{}},
		{driver.Write, `{"type":"error","code":1000}`, "unknown", driver.Result{}},
		{driver.Write, `{"type":"error"}`, "unknown", driver.Result{}},
		{driver.Write, `{"type":"error","code":null}`, "unknown", driver.Result{}},
		{driver.Write, `{"type":"error","code":"11"}`, "unknown", driver.Result{}},
		{driver.Read, `{"type":"error","text":"timed out"}`, "unknown", driver.Result{}},
		{driver.Write, `{"type":"read_ok"}`, "fatal", driver.Result{}},
		{driver.Members, `{"type":"read_ok","value":[1, "2"]}`, "ok", driver.Result{Values: []string{"1", "2"}}},
		{driver.Members, `{"type":"read_ok","value":1}`, "fatal", driver.Result{}},
		{driver.Count, `{"type":"read_ok","value":-4}`, "ok", driver.Result{Count: -4}},
		{driver.Acquire, `{"type":"acquire_ok","acquired":true,"token":4}`, "ok", driver.Result{Applied: true, Token: 4}},
		{driver.Acquire, `{"type":"acquire_ok"}`, "fatal", driver.Result{}},
		{driver.Txn, `{"type":"txn_ok","txn":[["r","x",[1,3]],["append","y",2]]}`, "ok", read("1", "3")},
		{driver.Txn, `{"type":"txn_ok","txn":[["r","x",5],["append","y",2]]}`, "ok", read("5")},
		{driver.Txn, `{"type":"txn_ok","txn":[["r","x",null],["append","y",2]]}`, "ok", read()},
		{driver.Txn, `{"type":"txn_ok","txn":[["r","x"],["append","y",2]]}`, "fatal", driver.Result{}},
		{driver.Txn, `{"type":"txn_ok","txn":[["r","y",[1]],["append","y",2]]}`, "fatal", driver.Result{}},
		{driver.Txn, `{"type":"txn_ok","txn":[["r","x",[1]],["append","x",2]]}`, "fatal", driver.Result{}},
		{driver.Txn, `{"type":"txn_ok","txn":[["r","x",[1]],["append","y",3]]}`, "fatal", driver.Result{}},
		{driver.Txn, `{"type":"txn_ok","txn":[]}`, "fatal", driver.Result{}},
	} {
		result, err := Reply(driver.Op{Kind: c.kind, Steps: steps}, json.RawMessage(c.body))
		require.Equal(t, c.outcome, drivertest.Outcome(err), "%s: %v", c.body, err)
		require.Equal(t, c.want, result, c.body)
	}
}

// WIRE-1
func TestReader(t *testing.T) {
	r := NewReader(strings.NewReader("a\r\n\n \nb"))
	for _, want := range []struct {
		line string
		err  error
	}{{"a", nil}, {"b", io.ErrUnexpectedEOF}, {"", io.EOF}} {
		line, err := r.Line()
		require.Equal(t, want.line, string(line))
		require.Equal(t, want.err, err)
	}
	_, err := NewReader(strings.NewReader(strings.Repeat("x", MaxLine+1))).Line()
	require.ErrorIs(t, err, ErrLineTooLong)
}

// Any line is either rejected, or has the same header inside a new envelope and can be decoded as
// a reply without a panic.
func FuzzParse(f *testing.F) {
	f.Add([]byte(`{"src":"n1","dest":"c1","body":{"type":"read_ok","in_reply_to":1,"value":[1]}}`))
	f.Add([]byte(`{"type":"txn_ok","txn":[["r","x",[1]],["append","y",2]]}`))
	f.Add([]byte(`{"body":null}`))
	f.Fuzz(func(t *testing.T, line []byte) {
		m, header, err := Parse(line)
		if err != nil {
			return
		}
		line, err = Encode(m.Src, m.Dest, m.Body)
		require.NoError(t, err)
		_, again, err := Parse(line)
		require.NoError(t, err)
		require.Equal(t, header, again)
		for _, kind := range driver.Kinds() {
			_, _ = Reply(driver.Op{Kind: kind, Steps: steps}, m.Body)
		}
	})
}
