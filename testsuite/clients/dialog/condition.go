package dialog

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"strings"
)

// Permission is a set of things that a client may do with a key.
type Permission uint8

// The permissions of grants.
const (
	Read Permission = 1 << iota
	Write
	// operate is not part of any grant.
	operate
	ReadWrite = Read | Write
)

func (p Permission) String() string {
	return [...]string{"nothing", "read", "write", "read and write", "operate"}[p]
}

// Need is a permission for the keys from From up to, but not including, To. An empty To is no
// bound.
type Need struct {
	Permission Permission
	From, To   string
}

// Operate is the need that only a client without restrictions meets.
var Operate = Need{Permission: operate}

// Key returns the need for one key.
func Key(p Permission, key string) Need { return Need{p, key, key + "\x00"} }

// Prefix returns the need for all keys with a prefix.
func Prefix(p Permission, prefix string) Need { return Need{p, prefix, PrefixEnd(prefix)} }

// PrefixEnd returns the lowest key after all keys with a prefix, or "" if there is none.
func PrefixEnd(prefix string) string {
	end := []byte(prefix)
	for len(end) > 0 && end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	if len(end) > 0 {
		end[len(end)-1]++
	}
	return string(end)
}

// Contains reports whether a key is in the range.
func (n Need) Contains(key string) bool { return key >= n.From && (n.To == "" || key < n.To) }

func (n Need) isEmpty() bool { return !n.Contains(n.From) }

// Growth is the class of a write on a disk that is nearly full (docs/reference/disk-space.md).
type Growth uint8

// The classes of writes, in ascending order.
const (
	NoGrowth Growth = iota
	SmallGrowth
	BulkGrowth
)

// Demand is what a call asks of the cluster and of its client.
type Demand struct {
	Needs []Need
	// Grows is what the call adds. MayGrow is what a node may take it for before it is executed.
	Grows, MayGrow Growth
}

// Need adds needs.
func (d *Demand) Need(needs ...Need) { d.Needs = append(d.Needs, needs...) }

// Condition is the situation in which a dialog takes place.
type Condition struct {
	Name string
	// Grants has the client's permissions for each prefix. If it is nil, the client may do anything.
	Grants map[string]Permission
	// Rejects is the lowest class of writes for which there is no space. If it is NoGrowth, there is
	// space for all.
	Rejects Growth
	// Faults lets any call fail, or take any time.
	Faults bool
}

// Permits reports whether the client has what it needs.
func (c *Condition) Permits(needs ...Need) bool { return c.lacks(needs) == 0 }

// lacks counts the permissions that the client needs and does not have. Each permission must come
// from one grant that covers the whole range.
func (c *Condition) lacks(needs []Need) (count int) {
	if c.Grants == nil {
		return 0
	}
	for _, n := range needs {
		missing := n.Permission
		for prefix, p := range c.Grants {
			end := PrefixEnd(prefix)
			if strings.HasPrefix(n.From, prefix) && (end == "" || n.To != "" && n.To <= end) {
				missing &^= p
			}
		}
		if !n.isEmpty() {
			count += bits.OnesCount8(uint8(missing))
		}
	}
	return count
}

// HasRoom reports whether there is space for a class of writes.
func (c *Condition) HasRoom(g Growth) bool { return c.Rejects == NoGrowth || g < c.Rejects }

// Allows reports whether a call may be served.
func (c *Condition) Allows(d *Demand) bool { return c.Permits(d.Needs...) && c.HasRoom(d.Grows) }

// Outcome is how a call has ended, in terms that all APIs share.
type Outcome int

// The outcomes of a call. Only those of Served and Unknown may have had an effect.
const (
	// Served means that the call has a response, or an error that the model must predict.
	Served Outcome = iota
	Denied
	NoSpace
	// Failed is any other error of a call that was not applied.
	Failed
	Unknown
)

// Judge returns an error unless a call may have an outcome under the condition (DIALOG-1). invalid
// says whether the model predicts an error, which may take the place of a refusal.
func (c *Condition) Judge(d *Demand, o Outcome, invalid bool) error {
	switch {
	case o == Served && !invalid && !c.Permits(d.Needs...):
		return fmt.Errorf("it needs %q, but the client has only %q", d.Needs, c.Grants)
	case o == Served && !invalid && !c.HasRoom(d.Grows):
		return errors.New("there is no space for it")
	case o == Denied && c.Permits(d.Needs...) && !(c.Grants != nil && slices.ContainsFunc(d.Needs, Need.isEmpty)):
		return fmt.Errorf("it needs %q, and the client has %q", d.Needs, c.Grants)
	case o == NoSpace && c.HasRoom(max(d.Grows, d.MayGrow)) && !c.Faults:
		return errors.New("there is space for it")
	case (o == Failed || o == Unknown) && !c.Faults:
		return errors.New("no fault is active")
	}
	return nil
}
