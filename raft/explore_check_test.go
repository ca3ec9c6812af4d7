package raft

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
)

// open makes a private field settable.
func open(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
}

// fill gives every field a value of its own that is not zero, and slices two elements.
func fill(v reflect.Value, next *uint64) {
	v = open(v)
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), next)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fill(v.Index(0), next)
		fill(v.Index(1), next)
	case reflect.Array:
		for i := range v.Len() {
			fill(v.Index(i), next)
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), next)
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("text")
	case reflect.Func: // of the configuration, which nothing changes
	case reflect.Interface: // shapeOf panics unless the field is forgotten
	default:
		*next++
		if v.CanInt() {
			v.SetInt(int64(*next % 100))
		} else {
			v.SetUint(*next % 100)
		}
	}
}

// visit calls f with each value that can be changed, and its path; kept: no part of a forgotten
// field.
func visit(v reflect.Value, path string, kept bool, f func(path string, kept bool, change func())) {
	v = open(v)
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			field := v.Type().Field(i)
			visit(v.Field(i), path+"."+field.Name, kept && !forgets(v.Type(), field), f)
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			visit(v.Index(i), fmt.Sprintf("%s[%d]", path, i), kept, f)
		}
	case reflect.Pointer:
		if !v.IsNil() {
			visit(v.Elem(), path, kept, f)
		}
	case reflect.String:
		f(path, kept, func() { v.SetString(v.String() + "s") })
	case reflect.Bool:
		f(path, kept, func() { v.SetBool(!v.Bool()) })
	case reflect.Func, reflect.Interface:
	default:
		if v.CanInt() {
			f(path, kept, func() { v.SetInt(v.Int() + 1) })
		} else {
			f(path, kept, func() { v.SetUint(v.Uint() + 1) })
		}
	}
}

// filledNode is a replica's state in which every field has a value.
func filledNode() *simNode {
	n, next := &simNode{}, uint64(0)
	fill(reflect.ValueOf(n).Elem(), &next)
	for i := range n.Core.peers {
		flight := open(reflect.ValueOf(&n.Core.peers[i].progress).Elem().FieldByName("flight"))
		open(flight.FieldByName("start")).SetInt(1)
		open(flight.FieldByName("count")).SetInt(2)
	}
	return n
}

// Goal: a state has every field of the core, also later ones, and copies share no memory. Method:
// change each field in a copy, and compare the copy and the original.
func TestExploreStateHasEveryField(t *testing.T) {
	original := filledNode()
	forms := func(n *simNode) [2][]byte { return [2][]byte{encode(n, nil), encode(n, renaming{0})} }
	form := forms(original)
	places := map[string]bool{}
	visit(reflect.ValueOf(original).Elem(), "", true, func(path string, kept bool, _ func()) { places[path] = kept })
	require.Greater(t, len(places), 150)
	for path, kept := range places {
		changed := copyOf(original)
		visit(reflect.ValueOf(changed).Elem(), "", true, func(p string, _ bool, change func()) {
			if p == path {
				change()
			}
		})
		if kept {
			for i, other := range forms(changed) {
				require.NotEqual(t, form[i], other, "%s is no part of the state", path)
			}
			require.Equal(t, form, forms(original), "copies share %s", path)
		} else {
			require.Equal(t, form, forms(changed), "%s is forgotten, but part of the state", path)
		}
	}
}

// Goal: forgotten fields exist and are zero in each state. Method: forget in a core full of values.
func TestExploreForgetsWhatIsListed(t *testing.T) {
	n := filledNode()
	forget(n)
	found := map[string]bool{}
	var walk func(reflect.Type, unsafe.Pointer)
	walk = func(typ reflect.Type, p unsafe.Pointer) {
		v := reflect.NewAt(typ, p).Elem()
		switch typ.Kind() {
		case reflect.Struct:
			for i := range typ.NumField() {
				f := typ.Field(i)
				if forgets(typ, f) {
					found[typ.Name()+"."+f.Name] = true
					require.True(t, v.Field(i).IsZero(), "%v.%s", typ, f.Name)
				}
				walk(f.Type, unsafe.Add(p, f.Offset))
			}
		case reflect.Slice:
			for i := range v.Len() {
				walk(typ.Elem(), v.Index(i).Addr().UnsafePointer())
			}
		case reflect.Pointer:
			if !v.IsNil() {
				walk(typ.Elem(), v.UnsafePointer())
			}
		}
	}
	walk(reflect.TypeFor[simNode](), unsafe.Pointer(n))
	for name, why := range forgotten {
		require.True(t, found[name], "%s is listed, but not there", name)
		require.NotEmpty(t, why)
	}
}

// localForms returns what replicas' states occurred, up to renaming.
func localForms(s *search) []hash128 {
	compare := func(a, b hash128) int { return slices.Compare(a[:], b[:]) }
	forms := map[hash128]bool{}
	for _, l := range s.locals {
		forms[slices.MinFunc(l.hash[:len(s.renamings)], compare)] = true
	}
	return slices.SortedFunc(maps.Keys(forms), compare)
}

// Goal: ignoring dead messages loses no state. Method: search with and without them.
func TestExploreDeadLettersAreDead(t *testing.T) {
	testsize.Require(t, testsize.Full)
	for _, b := range []Bounds{
		{Timeouts: 2},
		{Timeouts: 1, Proposals: 1, Crashes: 1, AsyncDisks: true},
		{Timeouts: 1, Crashes: 1, PreVote: true},
		{Timeouts: 1, Changes: 1, Removals: true},
		{Timeouts: 1, Proposals: 1, Crashes: 1, Compactions: 1},
	} {
		b.Nodes, b.MaxTerm, b.Workers, b.NoSpecification = 3, 2, 2, true
		few := explore(b)
		b.NoDead = true
		all := explore(b)
		require.NoError(t, few.result.Err)
		require.NoError(t, all.result.Err)
		require.Less(t, few.result.States, all.result.States)
		require.Equal(t, localForms(all), localForms(few))
	}
}

// Goal: replicas that only differ in their ids are interchangeable. Method: a search without
// renaming finds as many states as renaming predicts.
func TestExploreRenamingLosesNothing(t *testing.T) {
	testsize.Require(t, testsize.Full)
	for _, b := range []Bounds{
		{Timeouts: 1, Proposals: 1, Crashes: 1, AsyncDisks: true},
		{Timeouts: 2, Crashes: 1},
		{Timeouts: 1, PreVote: true, Heartbeats: 1},
		{Timeouts: 1, Proposals: 1, Crashes: 1, Compactions: 1},
	} {
		b.Nodes, b.MaxTerm, b.Workers, b.NoSpecification = 3, 2, 2, true
		few := Explore(b)
		b.NoSymmetry = true
		all := Explore(b)
		require.NoError(t, all.Err)
		require.Equal(t, all.States, few.Named)
		require.Equal(t, all.Depth, few.Depth)
		require.Greater(t, all.States, 5*few.States)
	}
	// With one member to be added there are two to rename.
	b := Bounds{Nodes: 3, MaxTerm: 2, Timeouts: 1, Changes: 2, Added: 1, Workers: 2}
	few := Explore(b)
	b.NoSymmetry = true
	all := Explore(b)
	require.NoError(t, all.Err)
	require.Equal(t, all.States, few.Named)
	require.Less(t, few.States, all.States)
}

// Goal: the result does not depend on the number of workers. Method: two searches with 1, 2 and 5,
// the shorter one with the specification.
func TestExploreIsDeterministic(t *testing.T) {
	for _, never := range []func(*View) bool{nil, func(v *View) bool { return v.Leads(2, 1) }} {
		var first Result
		for i, workers := range []int{1, 2, 5} {
			r := Explore(Bounds{Nodes: 3, MaxTerm: 2, Timeouts: 2, Crashes: 1, Workers: workers, Never: never, NoSpecification: never == nil})
			r.Bounds = Bounds{}
			// Each has messages and states in another order, and a few that only expansion saw.
			r.Trace, r.Locals, r.Letters, r.Seen = nil, 0, 0, Seen{}
			if i == 0 {
				first = r
			}
			require.Equal(t, first, r)
			require.Equal(t, never == nil, r.Complete)
		}
	}
}

// Goal: the checks detect a broken replica. Method: disks that lose something in a crash.
func TestExploreFindsWhatBadDisksLead(t *testing.T) {
	for want, bad := range map[string]func(*HardState, *[]Entry){
		"Election Safety": func(hs *HardState, _ *[]Entry) { hs.Vote = 0 },
		"Durability": func(_ *HardState, entries *[]Entry) {
			*entries = (*entries)[:max(0, len(*entries)-1)]
		},
	} {
		r := Explore(Bounds{Nodes: 3, MaxTerm: 2, Timeouts: 2, Proposals: 1, Crashes: 1, Workers: 2, BadDisk: bad, NoSpecification: true})
		require.ErrorContains(t, r.Err, want)
		require.False(t, r.Complete)
		require.NotEmpty(t, r.Script)
		t.Log(r, len(r.Trace), r.Err)
	}
}

// Goal: the specification rejects a sabotaged run, and does so before it does any harm. Method:
// disks that lose something in a crash, within bounds in which only the specification notices.
func TestExploreFindsWhatTheSpecificationForbids(t *testing.T) {
	for rule, bad := range map[string]func(*HardState, *[]Entry){
		"Restart/keeps-vote": func(hs *HardState, _ *[]Entry) { hs.Vote = 0 },
		"Restart/keeps-term": func(hs *HardState, entries *[]Entry) {
			if len(*entries) == 0 {
				*hs = HardState{}
			}
		},
	} {
		b := Bounds{Nodes: 3, MaxTerm: 1, Timeouts: 1, Crashes: 1, Workers: 2, BadDisk: bad, NoDead: true}
		r := Explore(b)
		require.ErrorContains(t, r.Err, "specification/"+rule)
		require.False(t, r.Complete)
		require.Contains(t, r.Script, "restart")
		b.NoSpecification = true
		require.NoError(t, Explore(b).Err)
	}
}

// Goal: the state of the specification does not tell states apart. Method: search with and without
// it.
func TestExploreKeepsTheSpecificationOutOfItsKey(t *testing.T) {
	b := Bounds{Nodes: 3, MaxTerm: 2, Timeouts: 2, Workers: 2}
	with := Explore(b)
	b.NoSpecification = true
	without := Explore(b)
	require.NoError(t, with.Err)
	require.Equal(t, without.Levels, with.Levels)
	require.Equal(t, without.Steps, with.Steps)
	require.Greater(t, with.Executions, with.SpecStates)
	require.Zero(t, without.Executions)
}
