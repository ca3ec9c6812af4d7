package http

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/internal/drivertest"
)

const plain = `
failed: [503]
read: {path: "/{key}"}
write: {method: put, path: "/{key}", body: "{value}"}
`

func parse(t *testing.T, settings string) *Driver {
	d := new(Driver)
	require.NoError(t, yaml.Unmarshal([]byte(settings), d))
	return d
}

func serve(t *testing.T, handler http.HandlerFunc) drivertest.Server {
	s := httptest.NewServer(handler)
	t.Cleanup(s.Close)
	return drivertest.Listening(s.Listener)
}

func TestRealEtcdGateway(t *testing.T) {
	env := drivertest.Env(drivertest.Start(t, "client:1", "etcd", "--election-timeout", "500",
		"--listen-client-urls", "unix://client:1", "--advertise-client-urls", "unix://client:1",
		"--listen-peer-urls", "unix://peer:1", "--initial-advertise-peer-urls", "unix://peer:1", "--initial-cluster", "default=unix://peer:1"))
	c := drivertest.Open(t, parse(t, `
read: {path: /v3/kv/range, body: '{"key": "{key.base64}"}', value: kvs.0.value, base64: true}
write: {path: /v3/kv/put, body: '{"key": "{key.base64}", "value": "{value.base64}"}'}
cas:
  path: /v3/kv/txn
  body: >
    {"compare": [{"key": "{key.base64}", "target": "VALUE", "value": "{from.base64}"}],
     "success": [{"requestPut": {"key": "{key.base64}", "value": "{value.base64}"}}]}
  applied: succeeded
`), env)
	require.Eventually(t, func() bool { _, err := c.Try(drivertest.Read); return err == nil }, drivertest.Patience, 50*time.Millisecond)
	c.Register()
}

func TestCASByVersion(t *testing.T) {
	var value atomic.Value
	var version atomic.Int64
	var interfere atomic.Bool
	c := drivertest.Open(t, parse(t, `
read: {path: "/{key}", value: 0.Value, version: 0.Index}
write: {method: PUT, path: "/{key}", body: "{value}"}
cas: {method: PUT, path: "/{key}?cas={version}", body: "{value}", applied: .}
`), drivertest.Env(serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		switch cas := r.URL.Query().Get("cas"); {
		case r.Method == http.MethodGet && version.Load() == 0:
			http.NotFound(w, r)
		case r.Method == http.MethodGet:
			fmt.Fprintf(w, `[{"Value": %q, "Index": %d}]`, value.Load(), version.Load())
		case cas != "" && (cas != fmt.Sprint(version.Load()) || interfere.Load()):
			fmt.Fprintln(w, false)
		default:
			value.Store(string(body))
			version.Add(1)
			fmt.Fprintln(w, true)
		}
	})))
	c.Register()
	interfere.Store(true)
	c.Expect(driver.Op{Kind: driver.CAS, Key: "k", From: "5", Value: "6"}, "failed", "version changed")
}

// DRIVER-2, HTTPAPI-1, HTTPAPI-3
func TestOutcomes(t *testing.T) {
	for text, c := range map[string]struct {
		outcome string
		handler http.HandlerFunc
	}{
		"status 503":  {"failed", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) }},
		"status 500":  {"unknown", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(500) }},
		"status 404":  {"unknown", http.NotFound},
		"status 303":  {"unknown", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(303) }},
		"EOF":         {"unknown", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }},
		"larger than": {"unknown", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, maxResponse)) }},
	} {
		var writes atomic.Int32
		client := drivertest.Open(t, parse(t, plain), drivertest.Env(serve(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut {
				writes.Add(1)
				c.handler(w, r)
			}
		})))
		client.Must(drivertest.Read) // The write reuses the connection.
		client.Expect(drivertest.Write, c.outcome, text)
		client.Must(drivertest.Read)
		require.EqualValues(t, 1, writes.Load(), "DRIVER-1")
	}
	drivertest.Open(t, parse(t, plain), drivertest.Env(drivertest.Down)).Expect(drivertest.Write, "failed", "refused")
}

// DRIVER-4
func TestLateResponseIsDropped(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	late := make(chan struct{})
	c := drivertest.Open(t, parse(t, plain), drivertest.Env(serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			cancel()
			<-late
		}
		fmt.Fprint(w, r.Method)
	})))
	_, err := c.Do(ctx, drivertest.Write)
	close(late)
	require.Equal(t, "unknown", drivertest.Outcome(err))
	require.Equal(t, "GET", c.Must(drivertest.Read).Value)
}

// HTTPAPI-2
func TestRedirects(t *testing.T) {
	redirect := func(id int) drivertest.Server {
		return serve(t, http.RedirectHandler("http://"+drivertest.Address(id)+"/k", http.StatusTemporaryRedirect).ServeHTTP)
	}
	leader := serve(t, func(http.ResponseWriter, *http.Request) {})
	c := drivertest.Open(t, parse(t, plain), drivertest.Env(redirect(2), leader))
	c.Expect(drivertest.Write, "failed", "redirected")
	c.Must(drivertest.Write)

	c = drivertest.Open(t, parse(t, plain), drivertest.Env(redirect(3), leader))
	c.Expect(drivertest.Write, "failed", "redirected")
	c.Expect(drivertest.Write, "failed", "redirected")
}

func TestEscaping(t *testing.T) {
	values := map[string]string{"version": `a "b"&`, "key": ">>>"}
	r := Request{Path: "/{key.base64}?q=a b&v={version}", Body: `{"v": "{version}", "w": {"x": "{{key}}"}}`}
	request, err := r.build("node1.test:1", map[string]string{"If-Match": "{version}"}, values)
	require.NoError(t, err)
	body, _ := io.ReadAll(request.Body)
	require.Equal(t, "POST /Pj4%2B?q=a%20b&v=a%20%22b%22%26", request.Method+" "+request.URL.RequestURI())
	require.JSONEq(t, `{"v": "a \"b\"&", "w": {"x": "{key}"}}`, string(body))
	require.Equal(t, http.Header{"Content-Type": {"application/json"}, "If-Match": {`a "b"&`}}, request.Header)
}

func TestInterpret(t *testing.T) {
	members := driver.Result{Values: []string{"1", "2"}}
	for _, c := range []struct {
		kind          driver.Kind
		request       Request
		body, problem string
		want          driver.Result
	}{
		{driver.Read, Request{}, "7\n", "", driver.Result{Found: true, Value: "7"}},
		{driver.Read, Request{Value: "a.1"}, `{"a": [1]}`, "", driver.Result{}},
		{driver.Read, Request{Value: "a"}, `<html>`, "not JSON", driver.Result{}},
		{driver.Read, Request{Value: "a", Error: "error r.*.error"}, `{"r": [{"error": "busy"}]}`, "busy", driver.Result{}},
		{driver.Members, Request{}, "1,2\n", "", members},
		{driver.Members, Request{}, "[1, 2]", "", members},
		{driver.Members, Request{Value: "rows.*"}, `{"rows": [[1], [2]]}`, "", members},
		{driver.Members, Request{Value: "*.V", Base64: true}, `[{"V": "MQ=="}, {"V": "Mg=="}]`, "", members},
		{driver.Count, Request{Value: "n"}, `{"n": "-3"}`, "", driver.Result{Count: -3}},
		{driver.Count, Request{}, "many", "not an integer", driver.Result{}},
		{driver.CAS, Request{Applied: "rows"}, `{"rows": 0}`, "", driver.Result{}},
		{driver.Acquire, Request{Applied: "ok", Value: "t"}, `{"ok": true, "t": 9}`, "", driver.Result{Applied: true, Token: 9}},
	} {
		result, err := c.request.interpret(c.kind, []byte(c.body))
		if c.problem == "" {
			require.NoError(t, err, c.body)
		} else {
			require.ErrorContains(t, err, c.problem)
		}
		require.Equal(t, c.want, result, c.body)
	}
}

func TestValidate(t *testing.T) {
	for settings, want := range map[string]string{
		`read: {path: "/{keys}"}`:                                  `read.path: unknown placeholder "keys": did you mean "key"?`,
		`read: {path: "{key}"}`:                                    "read.path: the path of read must begin with a slash",
		`read: {path: "/%z{key}"}`:                                 "read.path: the path is not valid",
		`write: {path: "/{key}"}`:                                  "write: the request for write must use {value}",
		`cas: {path: "/{key}/{from}/{value}"}`:                     "cas: cas needs conflict",
		`cas: {path: "/{key}/{version}/{value}", conflict: [409]}`: "cas: {version} needs the setting version",
		`failed: [5]`:                                              "failed: 5 is not the status",
		`headers: {"a b": c}`:                                      "headers: the header",
		plain:                                                      "driver: the driver http needs a request for cas",
	} {
		var err *driver.SettingError
		require.ErrorAs(t, parse(t, settings).Validate(nil, []driver.Kind{driver.Read, driver.Write, driver.CAS}), &err)
		require.Contains(t, strings.Join(err.Path, ".")+": "+err.Error(), want)
	}
}

// A lookup returns only valid JSON, and no response makes interpret panic.
func FuzzLookup(f *testing.F) {
	f.Add(`{"a": [{"b": 1}, null]}`, "a.*.b")
	f.Fuzz(func(t *testing.T, body, path string) {
		found, _ := lookup([]byte(body), path)
		for _, value := range found {
			_, err := lookup(value, ".")
			require.NoError(t, err)
		}
		for _, kind := range driver.Kinds() {
			_, _ = (&Request{Value: path, Applied: path}).interpret(kind, []byte(body))
		}
	})
}

func TestTLS(t *testing.T) {
	drivertest.TLS(t, serve(t, func(http.ResponseWriter, *http.Request) {}), func(settings *driver.TLS) driver.Driver {
		d := parse(t, plain)
		d.TLS = settings
		return d
	})
}

func TestQueuesAndInvalidWrites(t *testing.T) {
	var queue []string
	d := parse(t, `
enqueue: {method: POST, path: "/{key}?value={value}", invalid: {method: POST, path: "/{key}?status={value}", applied: ok}}
dequeue: {method: DELETE, path: "/{key}"}
`)
	require.NoError(t, d.Validate([]string{"client"}, []driver.Kind{driver.Enqueue, driver.Dequeue}))
	c := drivertest.Open(t, d, drivertest.Env(serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch status, _ := strconv.Atoi(r.FormValue("status")); {
		case status != 0:
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"ok": %t}`, status == http.StatusCreated)
		case r.Method == http.MethodPost:
			queue = append(queue, r.FormValue("value"))
		case len(queue) > 0:
			fmt.Fprint(w, queue[0])
			queue = queue[1:]
		}
	})))
	c.Queue()
	for status, want := range map[string]string{"200": "failed", "201": "ok", "400": "failed", "404": "failed", "500": "unknown"} {
		require.Equal(t, want, drivertest.Outcome(c.Spoil(driver.Op{Kind: driver.Enqueue, Key: "q", Value: status})), status)
	}
	require.ErrorContains(t, parse(t, `read: {path: "/{key}", invalid: {path: "/{key}"}}`).Validate(nil, nil), "have an invalid form")
}
