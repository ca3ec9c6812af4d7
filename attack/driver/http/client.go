package http

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/wire"
)

// redirects are the statuses that ask for the same request at another URL. 302 and 303 are not
// among them, because servers also send those after they have executed a request.
var redirects = []int{http.StatusMovedPermanently, http.StatusTemporaryRedirect, http.StatusPermanentRedirect}

type client struct {
	settings *Driver
	env      driver.Env
	conn     conn
}

func (c *client) Close() error {
	c.conn.close()
	return nil
}

func (c *client) Do(ctx context.Context, op driver.Op) (driver.Result, error) {
	address := c.conn.address
	result, err := c.do(ctx, op)
	if address != c.env.Address(c.settings.Port) {
		result.Node, _ = c.env.NodeAt(address)
	}
	return result, err
}

// CanSpoil implements driver.Spoiler.
func (c *client) CanSpoil(kind driver.Kind) bool {
	r := c.settings.request(kind)
	return r != nil && r.Invalid != nil
}

// Spoil implements driver.Spoiler. Like a cas, an invalid request is applied or not.
func (c *client) Spoil(ctx context.Context, op driver.Op) error {
	template := *c.settings.request(op.Kind).Invalid
	template.Conflict = slices.Clone(template.Conflict)
	for status := http.StatusBadRequest; status < http.StatusInternalServerError; status++ {
		template.Conflict = append(template.Conflict, status)
	}
	result, _, err := c.send(ctx, &template, driver.CAS, c.placeholders(op))
	if err == nil && !result.Applied {
		return driver.Failed(errors.New("refused"), "the server has refused an invalid request")
	}
	return err
}

func (c *client) placeholders(op driver.Op) map[string]string {
	return map[string]string{
		"key": op.Key, "value": op.Value, "from": op.From,
		"delta": strconv.FormatInt(op.Delta, 10), "client": strconv.Itoa(c.env.Client),
	}
}

func (c *client) do(ctx context.Context, op driver.Op) (driver.Result, error) {
	values := c.placeholders(op)
	switch {
	case c.settings.request(op.Kind) == nil:
		return driver.Result{}, driver.Fatalf("the driver http has no request for the operation %q", op.Kind)
	case op.Kind == driver.CAS && c.settings.CAS.uses("version"):
		return c.casByVersion(ctx, values)
	}
	result, _, err := c.perform(ctx, op.Kind, values)
	return result, err
}

// casByVersion compares the value itself, and writes on the condition that the version is the same.
func (c *client) casByVersion(ctx context.Context, values map[string]string) (driver.Result, error) {
	read, body, err := c.perform(ctx, driver.Read, values)
	if err != nil || !read.Found || read.Value != values["from"] {
		return driver.Result{}, driver.Failed(err, driver.NotSent)
	}
	version, _ := lookup(body, c.settings.Read.Version)
	if len(version) == 0 {
		return driver.Result{}, driver.Fatalf("the response to read has no version at %q: %.300q", c.settings.Read.Version, body)
	}
	values["version"] = wire.Text(version[0])
	result, _, err := c.perform(ctx, driver.CAS, values)
	if err == nil && !result.Applied {
		// A different version does not prove that the value differed, so this is not a result.
		err = driver.Failed(errors.New("the version changed after it was read"), "the settings conflict and applied say that cas was not applied")
	}
	return result, err
}

// perform makes the request for one kind of operation, and also returns the body of the response.
func (c *client) perform(ctx context.Context, kind driver.Kind, values map[string]string) (driver.Result, []byte, error) {
	return c.send(ctx, c.settings.request(kind), kind, values)
}

func (c *client) send(ctx context.Context, template *Request, kind driver.Kind, values map[string]string) (driver.Result, []byte, error) {
	request, err := template.build(c.conn.address, c.settings.Headers, values)
	if err != nil {
		return driver.Result{}, nil, driver.Failed(err, driver.NotSent)
	}
	next := c.env.Address(c.settings.Port)
	r, err := c.conn.roundTrip(ctx, request)
	switch {
	case err != nil:
	case template.negative(kind, r.status):
		return driver.Result{}, nil, nil
	case slices.Contains(c.settings.Failed, r.status):
		err = driver.Failed(r.err(), fmt.Sprintf("status %d is listed in the setting failed", r.status))
	case r.status/100 == 2:
		result, err := template.interpret(kind, r.body)
		return result, r.body, err
	case slices.Contains(redirects, r.status):
		err = driver.Failed(fmt.Errorf("status %d: redirected to %.200q", r.status, r.location), "a server does not execute a request that it redirects")
	default:
		err = r.err()
	}
	if location, e := url.Parse(r.location); e == nil && r.status/100 == 3 && c.inCluster(location.Host) {
		next = location.Host
	}
	c.conn.moveTo(next)
	return driver.Result{}, nil, err
}

func (c *client) inCluster(address string) bool {
	id, _ := c.env.NodeAt(address)
	return id != 0
}

func (r response) err() error {
	return fmt.Errorf("status %d: %.300q", r.status, bytes.TrimSpace(r.body))
}
