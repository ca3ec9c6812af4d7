package redis

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
)

const (
	// refreshInterval is how long a client relies on what its node said about the primaries.
	refreshInterval = 100 * time.Millisecond
	slotCount       = 16384
)

// slotRange is a range of hash slots, including its last, and the address of its primary.
type slotRange struct {
	first, last int
	address     string
}

// router finds the server for a key, and keeps the connections.
type router struct {
	settings *Driver
	env      driver.Env
	// home is the address of the server or sentinel on the client's own node.
	home  string
	conns map[string]*conn
	// primaries is valid until expiry. With sentinels, it is a single range.
	primaries []slotRange
	expiry    time.Time
	// askKey is the key of the last ASK redirect, which applies to the next operation on that key.
	askKey, askAddress string
}

func newRouter(settings *Driver, env driver.Env) *router {
	return &router{settings: settings, env: env, home: env.Address(settings.Port), conns: map[string]*conn{}}
}

// route returns a connection to the server for key.
func (r *router) route(ctx context.Context, key string) (*conn, error) {
	if !r.settings.routes() {
		return r.connect(ctx, r.home)
	}
	if key == r.askKey && r.askAddress != "" {
		c, err := r.connect(ctx, r.askAddress)
		r.askAddress = ""
		if err == nil {
			c.asking = true
		}
		return c, err
	}
	if !time.Now().Before(r.expiry) {
		if err := r.refresh(ctx); err != nil {
			return nil, fmt.Errorf("asking %s for the primary: %w", r.home, err)
		}
	}
	if address := r.rangeOf(key).address; address != "" {
		return r.connect(ctx, address)
	}
	return nil, fmt.Errorf("no node serves the hash slot %d", hashSlot(key))
}

// rangeOf returns the range that has the slot of a key, or the zero value.
func (r *router) rangeOf(key string) slotRange {
	slot := hashSlot(key)
	for _, p := range r.primaries {
		if p.first <= slot && slot <= p.last {
			return p
		}
	}
	return slotRange{}
}

// observe updates the routes after an operation on key has returned err (REDISAPI-1).
func (r *router) observe(key string, err error) {
	r.expiry = time.Time{}
	text, _ := errors.AsType[serverError](err)
	// The keys of a transaction share a slot, but ASK applies to only some keys of a slot.
	if f := strings.Fields(string(text)); len(f) == 3 && f[0] == "ASK" && key != txnTag {
		r.askKey, r.askAddress = key, f[2]
	}
}

func (r *router) refresh(ctx context.Context) error {
	c, err := r.connect(ctx, r.home)
	if err != nil {
		return err
	}
	if r.settings.Mode == Sentinel {
		r.primaries, err = askSentinel(ctx, c, r.settings.Primary)
	} else {
		r.primaries, err = askCluster(ctx, c, r.home)
	}
	if err == nil {
		r.expiry = time.Now().Add(refreshInterval)
	}
	return err
}

func askSentinel(ctx context.Context, c *conn, name string) ([]slotRange, error) {
	r, err := c.call(ctx, typeArray, "SENTINEL", "get-master-addr-by-name", name)
	if err != nil {
		return nil, err
	}
	if len(r.elements) != 2 {
		return nil, fmt.Errorf("the sentinel monitors no primary named %q", name)
	}
	return []slotRange{{0, slotCount - 1, net.JoinHostPort(r.elements[0].text, r.elements[1].text)}}, nil
}

func askCluster(ctx context.Context, c *conn, home string) ([]slotRange, error) {
	r, err := c.call(ctx, typeArray, "CLUSTER", "SLOTS")
	if err != nil {
		return nil, err
	}
	var ranges []slotRange
	for _, entry := range r.elements {
		e := entry.elements
		if len(e) < 3 || len(e[2].elements) < 2 {
			return nil, errors.New("an entry of CLUSTER SLOTS has no primary")
		}
		first, err1 := strconv.Atoi(e[0].text)
		last, err2 := strconv.Atoi(e[1].text)
		if err1 != nil || err2 != nil {
			return nil, errors.New("an entry of CLUSTER SLOTS has no range")
		}
		host := e[2].elements[0].text
		if host == "" {
			host, _, _ = net.SplitHostPort(home)
		}
		ranges = append(ranges, slotRange{first, last, net.JoinHostPort(host, e[2].elements[1].text)})
	}
	return ranges, nil
}

func (r *router) connect(ctx context.Context, address string) (*conn, error) {
	if c := r.conns[address]; c != nil && !c.closed {
		c.asking = false
		return c, nil
	}
	socket, err := r.env.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	c := &conn{address: address, socket: socket, reader: bufio.NewReader(socket), failed: r.settings.Failed}
	if r.settings.Password != "" {
		_, err := c.call(ctx, typeStatus, "AUTH", r.settings.Password)
		// A sentinel often has no password, even if its servers have one.
		_, rejected := errors.AsType[serverError](err)
		if err != nil && !(rejected && r.settings.Mode == Sentinel && address == r.home) {
			c.close()
			return nil, err
		}
	}
	r.conns[address] = c
	return c, nil
}

func (r *router) close() {
	for _, c := range r.conns {
		c.close()
	}
}

// hashSlot returns the slot of a key in Redis Cluster: the CRC-16 (XMODEM) of its hash tag, or of
// the whole key if it has none.
func hashSlot(key string) int {
	_, rest, _ := strings.Cut(key, "{")
	if tag, _, ok := strings.Cut(rest, "}"); ok && tag != "" {
		key = tag
	}
	var crc uint16
	for i := range len(key) {
		crc ^= uint16(key[i]) << 8
		for range 8 {
			crc = crc<<1 ^ 0x1021*(crc>>15)
		}
	}
	return int(crc) % slotCount
}
