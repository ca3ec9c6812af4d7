package plan

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"
)

// Section describes a list of items that a workload keeps in plans. From this description, package
// plan encodes, decodes and clones the items and validates their common fields, and the shrinker
// removes and moves them.
type Section[T any] struct {
	// Field is the name of the list in plan files.
	Field string
	// Noun names one item in messages.
	Noun string
	// Max limits the number of items. 0 means no limit.
	Max int
	// At returns the item's start time, which the shrinker may change. It may be nil.
	At func(*T) *time.Duration
	// Scheduled is set if the items are sorted by At and all start before healing.
	Scheduled bool
	// Client returns the number of the shared client that executes the item. It is nil if the
	// workload has clients of its own.
	Client func(*T) *int
	// Unshare replaces the slices in a copied item with copies. It is nil if an item has none.
	Unshare func(*T)
}

// section is a Section of any item type.
type section interface {
	describe() (field string, list reflect.Type)
	validateItems(p *Plan) error
	checkFair(p *Plan) error
	cloneItems(p *Plan)
	startTimes(p *Plan) []*time.Duration
	dropAfter(p *Plan, at time.Duration)
	dropClients(p *Plan, from, to int)
}

// Of returns the items of a plan. The caller may modify them in place.
func (s Section[T]) Of(p *Plan) []T {
	items, _ := p.sections[s.Field].([]T)
	return items
}

// Set replaces the items of a plan.
func (s Section[T]) Set(p *Plan, items []T) { p.setSection(s.Field, items, len(items)) }

// Add adds items to a plan, and keeps a scheduled section sorted.
func (s Section[T]) Add(p *Plan, items ...T) {
	all := append(s.Of(p), items...)
	if s.Scheduled {
		slices.SortStableFunc(all, func(a, b T) int { return cmp.Compare(*s.At(&a), *s.At(&b)) })
	}
	s.Set(p, all)
}

// In implements Workload.
func (s Section[T]) In(p *Plan) bool { return len(s.Of(p)) > 0 }

// Cuts implements Workload with one edit, which removes items.
func (s Section[T]) Cuts() []Edit {
	return []Edit{{"drop " + s.Noun + " items", s.Len, s.Delete}}
}

// EditEach returns an edit that changes each of the items that it is applied to.
func (s Section[T]) EditEach(name string, change func(*T)) Edit {
	return Edit{Name: name, Items: s.Len, Apply: func(p *Plan, from, to int) {
		for i := from; i < to; i++ {
			change(&s.Of(p)[i])
		}
	}}
}

// Len returns the number of items in a plan.
func (s Section[T]) Len(p *Plan) int { return len(s.Of(p)) }

// Delete removes the items in the range [from, to).
func (s Section[T]) Delete(p *Plan, from, to int) { s.Set(p, slices.Delete(s.Of(p), from, to)) }

// Errorf returns a validation error about item i.
func (s Section[T]) Errorf(i int, format string, args ...any) error {
	return fmt.Errorf("plan: %s %d: %w", s.Noun, i, fmt.Errorf(format, args...))
}

// setSection stores a list of n items. It replaces the map, so that a shallow copy of the plan is
// unaffected, and stores nothing for an empty list, so that equal plans are deeply equal.
func (p *Plan) setSection(field string, list any, n int) {
	sections := make(map[string]any, len(p.sections)+1)
	maps.Copy(sections, p.sections)
	sections[field] = list
	if n == 0 {
		delete(sections, field)
	}
	p.sections = sections
	if len(sections) == 0 {
		p.sections = nil
	}
}

func (s Section[T]) describe() (string, reflect.Type) { return s.Field, reflect.TypeFor[[]T]() }

func (s Section[T]) validateItems(p *Plan) error {
	items := s.Of(p)
	if s.Max > 0 && len(items) > s.Max {
		return fmt.Errorf("plan: %s has %d items, but at most %d are allowed", s.Field, len(items), s.Max)
	}
	for i := range items {
		item := &items[i]
		if s.Client != nil && (*s.Client(item) < 1 || *s.Client(item) > p.Clients) {
			return s.Errorf(i, "client %d is not one of 1 to %d", *s.Client(item), p.Clients)
		}
		if s.Scheduled && (*s.At(item) < 0 || i > 0 && *s.At(item) < *s.At(&items[i-1])) {
			return fmt.Errorf("plan: %s %d is out of order in time", s.Noun, i)
		}
	}
	return nil
}

func (s Section[T]) checkFair(p *Plan) error {
	items := s.Of(p)
	if last := len(items) - 1; s.Scheduled && last >= 0 && *s.At(&items[last]) > p.HealAt {
		return fmt.Errorf("plan: %s %d starts after healing", s.Noun, last)
	}
	return nil
}

func (s Section[T]) cloneItems(p *Plan) {
	items := slices.Clone(s.Of(p))
	if len(items) == 0 {
		return
	}
	for i := 0; s.Unshare != nil && i < len(items); i++ {
		s.Unshare(&items[i])
	}
	s.Set(p, items)
}

func (s Section[T]) startTimes(p *Plan) (times []*time.Duration) {
	items := s.Of(p)
	for i := 0; s.At != nil && i < len(items); i++ {
		times = append(times, s.At(&items[i]))
	}
	return times
}

func (s Section[T]) dropAfter(p *Plan, at time.Duration) {
	if s.Scheduled {
		s.Set(p, slices.DeleteFunc(s.Of(p), func(item T) bool { return *s.At(&item) > at }))
	}
}

func (s Section[T]) dropClients(p *Plan, from, to int) {
	if s.Client != nil {
		s.Set(p, withoutClients(s.Of(p), from, to, s.Client))
	}
}
