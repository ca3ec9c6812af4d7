package http

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/internal/suggest"
)

// Driver connects clients to an HTTP API. It has a Request for each operation of the workload.
type Driver struct {
	// Port is the name of the HTTP port. The default is the first.
	Port string `yaml:"port"`
	// TLS, if it is not nil, secures all connections.
	TLS *driver.TLS `yaml:"tls"`
	// Headers are sent with every request.
	Headers map[string]string `yaml:"headers"`
	// Failed lists the statuses that are definite errors.
	Failed []int `yaml:"failed"`

	Read    *Request `yaml:"read"`
	Write   *Request `yaml:"write"`
	CAS     *Request `yaml:"cas"`
	Insert  *Request `yaml:"insert"`
	Members *Request `yaml:"members"`
	Add     *Request `yaml:"add"`
	Count   *Request `yaml:"count"`
	Enqueue *Request `yaml:"enqueue"`
	Dequeue *Request `yaml:"dequeue"`
	Acquire *Request `yaml:"acquire"`
	Release *Request `yaml:"release"`
}

// Request is the template of a request, and says how to interpret its response.
//
// Path, Headers and Body may have the placeholders {key}, {value}, {from}, {delta}, {client} and
// {version}, each also in the form {key.base64}. A JSON path consists of field names, indexes and
// "*" (all elements), separated by dots. The path "." is the whole document.
type Request struct {
	// Method defaults to POST if there is a body, and otherwise to GET.
	Method  string            `yaml:"method"`
	Path    string            `yaml:"path"`
	Headers map[string]string `yaml:"headers"`
	Body    string            `yaml:"body"`

	// Value is the JSON path to the result of a read, or to the fencing token of a lock. Without
	// it, the result of a read is the body.
	Value string `yaml:"value"`
	// Base64 says that the value is encoded in base64.
	Base64 bool `yaml:"base64"`
	// Version is the JSON path to the version of a register, in the response to read. A cas that
	// uses {version} reads the register first.
	Version string `yaml:"version"`
	// Applied is the JSON path to the outcome of a cas or acquire, which was not applied if the
	// path leads to false, 0, null or nothing.
	Applied string `yaml:"applied"`
	// Error has the JSON paths, separated by spaces, at which a response with a successful status
	// may have an error message.
	Error string `yaml:"error"`
	// Missing lists the statuses which mean that the key does not exist. The default is 404.
	Missing []int `yaml:"missing"`
	// Conflict lists the statuses which mean that a cas or acquire was not applied.
	Conflict []int `yaml:"conflict"`
	// Invalid is a form of this write that the server must refuse, by a status from 400 to 499 or as
	// its Applied says.
	Invalid *Request `yaml:"invalid"`
}

// request returns the template for a kind of operation, or nil.
func (d *Driver) request(kind driver.Kind) *Request {
	return map[driver.Kind]*Request{
		driver.Read: d.Read, driver.Write: d.Write, driver.CAS: d.CAS, driver.Insert: d.Insert, driver.Members: d.Members,
		driver.Add: d.Add, driver.Count: d.Count, driver.Enqueue: d.Enqueue, driver.Dequeue: d.Dequeue,
		driver.Acquire: d.Acquire, driver.Release: d.Release,
	}[kind]
}

// Validate implements driver.Validator.
func (d *Driver) Validate(ports []string, kinds []driver.Kind) error {
	if err := driver.CheckPort(d.Port, ports); err != nil {
		return err
	}
	if err := d.TLS.Validate(); err != nil {
		return err
	}
	if err := checkHeaders(d.Headers, []string{"key", "client"}); err != nil {
		return err
	}
	if err := checkStatuses("failed", d.Failed); err != nil {
		return err
	}
	for _, kind := range driver.Kinds() {
		if r := d.request(kind); r != nil {
			if err := r.validate(kind, false); err != nil {
				return driver.Within(err, string(kind))
			}
		}
	}
	if d.CAS != nil && d.CAS.uses("version") && (d.Read == nil || d.Read.Version == "") {
		return driver.Settingf("cas", "{version} needs the setting version of read: the JSON path to the version")
	}
	for _, kind := range kinds {
		switch {
		case d.request(kind) != nil:
		case kind == driver.Txn || !slices.Contains(driver.Kinds(), kind):
			return driver.Settingf("driver", "the driver http cannot perform the operation %q: use the driver exec", kind)
		case kind == driver.CAS:
			return driver.Settingf("driver", "the driver http needs a request for cas: add one, or restrict the workload to operations: [read, write]")
		default:
			return driver.Settingf("driver", "the driver http needs a request for %s, such as %[1]s: {path: \"/{key}\"}", kind)
		}
	}
	return nil
}

// required has the placeholders without which a request cannot express its operation.
var required = map[driver.Kind][]string{
	driver.Read: {"key"}, driver.Write: {"key", "value"}, driver.CAS: {"key", "value"},
	driver.Insert: {"value"}, driver.Add: {"delta"}, driver.Enqueue: {"value"},
}

// spoilable has the kinds that may have an invalid form.
var spoilable = []driver.Kind{driver.Write, driver.Insert, driver.Add, driver.Enqueue, driver.Release}

// validate checks a request, or the invalid form of one.
func (r *Request) validate(kind driver.Kind, invalid bool) error {
	if r.Invalid != nil {
		if invalid || !slices.Contains(spoilable, kind) {
			return driver.Settingf("invalid", "only write, insert, add, enqueue and release have an invalid form")
		}
		if err := r.Invalid.validate(kind, true); err != nil {
			return driver.Within(err, "invalid")
		}
	}
	known := append([]string{"key", "client"}, required[kind]...)
	conditional := kind == driver.CAS || kind == driver.Acquire
	if kind == driver.CAS {
		known = append(known, "from", "version")
	}
	slices.Sort(known)
	known = slices.Compact(known)
	for _, err := range []error{
		driver.Within(checkTemplate(r.Path, known), "path"), driver.Within(checkTemplate(r.Body, known), "body"),
		checkHeaders(r.Headers, known), checkStatuses("missing", r.Missing), checkStatuses("conflict", r.Conflict),
	} {
		if err != nil {
			return err
		}
	}
	switch _, err := r.target("localhost", nil); {
	case !strings.HasPrefix(r.Path, "/"):
		return driver.Settingf("path", "the path of %s must begin with a slash: the host is always the client's node", kind)
	case err != nil:
		return driver.Within(err, "path")
	case r.Method != "" && !httpguts.ValidHeaderFieldName(r.Method):
		return driver.Settingf("method", "%q is not an HTTP method", r.Method)
	case conditional && r.Applied == "" && len(r.Conflict) == 0:
		return errors.New(string(kind) + " needs conflict (statuses) or applied (a JSON path), to tell whether it was applied")
	case !conditional && !invalid && (r.Applied != "" || len(r.Conflict) > 0):
		return errors.New("only cas and acquire have the settings conflict and applied")
	case kind == driver.CAS && !r.uses("from") && !r.uses("version"):
		return errors.New("the request for cas must use {from} or {version}")
	}
	for _, name := range required[kind] {
		if !r.uses(name) {
			return errors.New("the request for " + string(kind) + " must use {" + name + "}")
		}
	}
	return nil
}

func checkTemplate(template string, known []string) error {
	for _, name := range placeholders(template) {
		if !slices.Contains(known, name) {
			return suggest.Unknown("placeholder", name, known)
		}
	}
	return nil
}

func checkHeaders(headers map[string]string, known []string) error {
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(headers[name]) {
			return driver.Settingf("headers", "the header %q has a character that HTTP does not permit", name)
		}
		if err := checkTemplate(headers[name], known); err != nil {
			return driver.Within(err, "headers", name)
		}
	}
	return nil
}

func checkStatuses(field string, statuses []int) error {
	for _, status := range statuses {
		if status < 200 || status > 599 {
			return driver.Settingf(field, "%d is not the status of an HTTP response", status)
		}
	}
	return nil
}

// Open implements driver.Driver.
func (d *Driver) Open(_ context.Context, env driver.Env) (driver.Client, error) {
	if err := d.Validate(env.Ports, nil); err != nil {
		return nil, err
	}
	dial, err := d.TLS.Dialer(env)
	if err != nil {
		return nil, err
	}
	env.Dial = dial
	return &client{settings: d, env: env, conn: conn{dial: env.Dial, address: env.Address(d.Port)}}, nil
}
