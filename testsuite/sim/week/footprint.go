package week

import (
	"reflect"
	"slices"
	"strings"
	"unsafe"
)

// outside are packages whose objects do not count: the simulated world with its disk, and what
// generated code shares between messages.
var outside = []string{"/netsim/", "/testsuite/", "/spec/", "/checker/", "google.golang.org/protobuf/"}

// Footprint is the number of bytes reachable from a value, with the whole capacity of slices,
// without what functions capture and types of packages outside.
func Footprint(v any) uint64 {
	w := &walker{seen: make(map[seenKey]bool)}
	w.walk(reflect.ValueOf(v))
	return w.bytes
}

type walker struct {
	seen  map[seenKey]bool
	bytes uint64
}

// seenKey is an object; a struct and its first field have the same address.
type seenKey struct {
	at  unsafe.Pointer
	typ reflect.Type
}

// enter counts an object once.
func (w *walker) enter(at unsafe.Pointer, t reflect.Type, size uintptr) bool {
	k := seenKey{at, t}
	if at == nil || w.seen[k] {
		return false
	}
	w.seen[k] = true
	w.bytes += uint64(size)
	return true
}

func isOutside(t reflect.Type) bool {
	return slices.ContainsFunc(outside, func(part string) bool { return strings.Contains(t.PkgPath()+"/", part) })
}

// walk counts what v points to, not v itself.
func (w *walker) walk(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if t := v.Type().Elem(); !v.IsNil() && !isOutside(t) && w.enter(v.UnsafePointer(), t, t.Size()) {
			w.walk(v.Elem())
		}
	case reflect.Interface:
		if e := v.Elem(); e.IsValid() && !isOutside(e.Type()) {
			if e.Kind() != reflect.Pointer {
				w.bytes += uint64(e.Type().Size())
			}
			w.walk(e)
		}
	case reflect.Struct:
		if isOutside(v.Type()) {
			return
		}
		for i := range v.NumField() {
			w.walk(v.Field(i))
		}
	case reflect.Array:
		w.elements(v)
	case reflect.Slice:
		if w.enter(v.UnsafePointer(), v.Type(), uintptr(v.Cap())*v.Type().Elem().Size()) {
			w.elements(v)
		}
	case reflect.String:
		if s := v.String(); s != "" {
			w.enter(unsafe.Pointer(unsafe.StringData(s)), v.Type(), uintptr(len(s)))
		}
	case reflect.Map:
		w.table(v)
	}
}

func (w *walker) elements(v reflect.Value) {
	if plain(v.Type().Elem()) {
		return
	}
	for i := range v.Len() {
		w.walk(v.Index(i))
	}
}

// table counts a map by its entries, without spare room.
func (w *walker) table(v reflect.Value) {
	t := v.Type()
	if v.IsNil() || !w.enter(v.UnsafePointer(), t, uintptr(v.Len())*(t.Key().Size()+t.Elem().Size()+1)) {
		return
	}
	for it := v.MapRange(); it.Next(); {
		w.walk(it.Key())
		w.walk(it.Value())
	}
}

// plain reports whether values of the type have no pointers.
func plain(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Struct, reflect.Array, reflect.Slice, reflect.String, reflect.Map:
		return false
	}
	return true
}
