package inprocess

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/testsuite/inprocess/access"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// This file has the ways in which visitors name keys. A missing check shows only in a call that
// lacks just that permission, and a needless one only in a call that has none to spare. So visitors
// choose their keys by what they may do with them.

func mayRead(key string) access.Need   { return access.Need{Permission: access.Read, Key: key} }
func mayWrite(key string) access.Need  { return access.Need{Permission: access.Write, Key: key} }
func mayUpdate(key string) access.Need { return access.Need{Permission: access.ReadWrite, Key: key} }

// zone returns one of guardedZones, for a call that needs the permissions p on root + zone.
func (v *visitor) zone(root string, p access.Permission) string {
	want := p
	for _, one := range []access.Permission{access.Read, access.Write} {
		if p&one == 0 {
			continue
		}
		v.flaw--
		if v.flaw == 0 {
			want = access.ReadWrite &^ one
		}
	}
	var granted access.Entry
	if v.tour != nil {
		granted = v.tour.list.Entries[v.who.Name]
	} else {
		v.locked(func() { granted = v.line.Newest().Entries[v.who.Name] })
	}
	zones := slices.DeleteFunc(slices.Clone(guardedZones), func(zone string) bool { return granted.On(root+zone) != want })
	if len(zones) == 0 {
		zones = guardedZones
	}
	return plan.Pick(v.random, zones...)
}

// key returns a key that no call has used, for a call that needs the permissions p on it.
func (v *visitor) key(p access.Permission) string { return fmt.Sprint(v.zone("", p), v.keys.Add(1)) }

// lockName is like key for the name of a lock.
func (v *visitor) lockName(p access.Permission) string {
	return fmt.Sprint(v.zone(lockRoot, p), v.keys.Add(1))
}

func lockKeys(name string) string { return lockRoot + name + "}/" }

// certainlyLacks reports whether a call must be denied, however long it takes. Only then may a
// visitor try to delete the keys of the workloads.
func (v *visitor) certainlyLacks(n access.Need) bool {
	return v.tour != nil && !v.tour.list.Allows(v.who, n)
}

func parentOf(zone string) string { return zone[:len(zone)-1] }

// endOf returns the lowest key after all keys with a prefix.
func endOf(prefix string) string { return parentOf(prefix) + string(prefix[len(prefix)-1]+1) }

// prefixForm returns a prefix that is a zone, or reaches beyond it.
type prefixForm func(zone string) string

var prefixForms = []prefixForm{func(zone string) string { return zone }, parentOf, func(string) string { return "" }}

// keyRange selects keys as a list does. They all begin with within, and with no longer prefix that
// anybody is granted.
type keyRange struct{ prefix, start, end, within string }

// rangeForm returns a range that begins at or before low, which is in a zone. Its bounds are inside
// the zone, at its edges, just beyond them, or missing.
type rangeForm func(zone, low string) keyRange

var rangeForms = []rangeForm{
	func(zone, low string) keyRange { return keyRange{prefix: low, within: zone} },
	func(zone, low string) keyRange { return keyRange{start: low, end: low + "~", within: zone} },
	func(zone, low string) keyRange { return keyRange{start: low, end: endOf(zone), within: zone} },
	func(zone, low string) keyRange { return keyRange{prefix: low, start: "a", end: "z", within: zone} },
	func(zone, low string) keyRange {
		return keyRange{prefix: guardedKeys, start: low, end: low + "~", within: zone}
	},
	func(zone, low string) keyRange {
		return keyRange{start: low, end: endOf(zone) + "\x00", within: parentOf(zone)}
	},
	func(zone, _ string) keyRange {
		return keyRange{start: parentOf(zone), end: endOf(zone), within: parentOf(zone)}
	},
	func(_, low string) keyRange { return keyRange{prefix: guardedKeys, start: low, within: guardedKeys} },
	func(_, low string) keyRange { return keyRange{start: low} },
	func(_, low string) keyRange { return keyRange{end: low + "~"} },
	func(_, _ string) keyRange { return keyRange{} },
}

// keyRange returns a range for a call that reads it.
func (v *visitor) keyRange(form rangeForm, p access.Permission) keyRange {
	zone := v.zone("", p)
	return form(zone, zone)
}

// doomedRange returns a range for a call that deletes it, and a key in that range. Most ranges
// spare the other keys of their zone, which show whether a denied write was applied.
func (v *visitor) doomedRange(form rangeForm) (r keyRange, key string) {
	zone := v.zone("", access.ReadWrite)
	key = fmt.Sprint(zone, "y", v.keys.Add(1), "/")
	if r = form(zone, key); r.within == "" && !v.certainlyLacks(mayUpdate("")) {
		r = rangeForms[0](zone, key)
	}
	return r, key
}
