package checker

import (
	"bytes"
	"cmp"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/big"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// texts returns what the checkers compare for the values of one history.
func texts(t *testing.T, values ...any) []string {
	out := make([]string, len(values))
	for i, v := range values {
		text, present, err := encode(v)
		require.NoError(t, err)
		require.True(t, present, "%#v", v)
		out[i] = text
	}
	resolveAliases(func(yield func(*string) bool) {
		for i := range out {
			yield(&out[i])
		}
	})
	return out
}

type (
	name  string
	blob  []byte
	pair  struct{ A, B string }
	event struct {
		N    *int
		Tags []string
		Meta map[string]any
		at   time.Time
	}
	// login, color and secret have String methods that hide something.
	login struct {
		User string
		id   int
	}
	color  int
	secret string
	// stamped inherits String and MarshalText, which know nothing of ID.
	stamped struct {
		time.Time
		ID int
	}
	message struct {
		state         struct{ info *int }
		sizeCache     int32
		unknownFields []byte
		Name          string
	}
	guarded struct {
		mu sync.Mutex
		N  int
	}
	node struct {
		V    int
		Next *node
	}
	started  struct{}
	stopped  struct{}
	interval time.Duration
	broken   struct{ N int }
	// quantity caches its text, and says so by having an Equal method.
	quantity struct {
		N      int
		cached string
	}
)

func (l login) String() string    { return l.User }
func (c color) String() string    { return cmp.Or(map[color]string{1: "red"}[c], "unknown") }
func (secret) String() string     { return "***" }
func (i interval) String() string { return time.Duration(i).String() }
func (*broken) String() string    { panic("broken") }

func (q quantity) String() string            { return fmt.Sprint(q.N, "Mi") }
func (q quantity) Equal(other quantity) bool { return q.N == other.N }

func ring(values ...int) *node {
	nodes := make([]node, len(values))
	for i, v := range values {
		nodes[i] = node{v, &nodes[(i+1)%len(nodes)]}
	}
	return &nodes[0]
}

func selfMap(n int) map[string]any {
	m := map[string]any{"n": n}
	m["self"] = m
	return m
}

func selfSlice(n int) []any {
	s := []any{n, nil}
	s[1] = s
	return s
}

func selfPointer() any {
	var p any
	p = &p
	return p
}

// scalarClasses returns groups of equal values. Values of different groups are different.
func scalarClasses() [][]any {
	huge := new(big.Int).Exp(big.NewInt(10), big.NewInt(30), nil)
	return [][]any{
		{
			1, int8(1), uint64(1), 1.0, float32(1), 1 + 0i, "1", []byte("1"), new(1), new(new("1")), json.Number("1.0"),
			big.NewInt(1), *big.NewInt(1), big.NewFloat(1), big.NewRat(2, 2),
			sql.NullInt64{Int64: 1, Valid: true},
		},
		{0, math.Copysign(0, -1), json.Number("-0.0"), new(big.Int)},
		{1_000_000, 1e6, "1000000", "1e+06", json.Number("1E6")},
		{int64(1 << 62), float64(1 << 62)},
		{int64(1<<62 + 1), json.Number("4611686018427387905")},
		{1e30, huge, json.Number("1e30")},
		{1e-7, json.Number("1e-7")},
		{json.Number("1e999999999")},
		{0.1, float32(0.1), "0.1", big.NewRat(1, 10)},
		{big.NewRat(1, 3)},
		{math.NaN(), math.NaN()},
		{1 + 2i},
		{"ann", name("ann"), blob("ann"), json.RawMessage("ann"), [3]byte{'a', 'n', 'n'}, sql.Null[name]{V: "ann", Valid: true}},
		{"", []byte{}},
		{true, "true"},
		{aliasMarker + "9 9 x", []byte(aliasMarker + "9 9 x")},
	}
}

// otherClasses is like scalarClasses for values with parts or methods.
func otherClasses() [][]any {
	now, locked := time.Now(), &guarded{N: 1}
	locked.mu.Lock()
	elsewhere := now.In(time.FixedZone("far", 5*3600))
	builder, buffer := &strings.Builder{}, bytes.NewBufferString("read text")
	builder.WriteString("text")
	buffer.Next(5)
	link, _ := url.Parse("https://example.com/a")
	return [][]any{
		{quantity{1, ""}, quantity{1, "1Mi"}},
		{quantity{2, ""}},
		{builder, buffer, bytes.NewBufferString("text"), "text"},
		{now, now.Round(0), elsewhere, &elsewhere, now.String()},
		{now.Add(1)},
		{time.Second, "1s", interval(time.Second)},
		{color(1), "red"},
		{color(2)},
		{color(3)},
		{secret("a"), secret("a")},
		{secret("b")},
		{[]secret{"a"}, []any{secret("a")}},
		{[]secret{"b"}},
		{login{"bob", 1}, &login{"bob", 1}},
		{login{"bob", 2}},
		{login{"eve", 3}, "eve"},
		{stamped{now.Add(2), 1}, stamped{elsewhere.Add(2), 1}},
		{stamped{now.Add(2), 2}},
		{broken{1}, &broken{1}},
		{broken{2}},
		{net.IPv4(10, 0, 0, 1), net.IP{10, 0, 0, 1}, netip.MustParseAddr("10.0.0.1"), "10.0.0.1"},
		{link, *link, "https://example.com/a"},
		{errors.New("boom"), fmt.Errorf("%w", errors.New("boom")), "boom"},
		{pair{"a b", ""}, &pair{"a b", ""}},
		{pair{"a", "b "}},
		{pair{"a B:b", ""}},
		{pair{"x", "y"}, "{x y}"},
		{[]string{"a b"}},
		{[]string{"a", "b"}, [2]name{"a", "b"}},
		{[]any{nil}, []*int{nil}},
		{[]any{"nil"}},
		{[]int(nil), []int{}, []string{}},
		{[]string{""}},
		{map[int]int(nil), map[string]bool{}},
		{map[string]int{"a": 1, "b": 2}, map[name]any{"b": 2.0, "a": new(1)}},
		{map[string]string{"a": "1 b:2"}},
		{event{N: new(1), at: now}, &event{N: new(1), Tags: []string{}, Meta: map[string]any{}, at: elsewhere}},
		{event{N: new(2), at: now}},
		{event{N: new(0), at: now}},
		{event{at: now}},
		{event{at: now.Add(1)}},
		{&message{Name: "m"}, &message{Name: "m", sizeCache: 3, state: struct{ info *int }{new(7)}, unknownFields: []byte{}}},
		{&message{Name: "n"}},
		{&message{Name: "m", unknownFields: []byte{1}}},
		{&guarded{N: 1}, locked},
		{ring(1, 2), ring(1, 2)},
		{ring(1, 3)},
		{ring(1)},
		{selfMap(1), selfMap(1)},
		{selfMap(2)},
		{selfSlice(1), selfSlice(1)},
		{selfSlice(2)},
		{selfPointer(), selfPointer()},
		{started{}},
		{stopped{}},
	}
}

// Goal: equal values compare equal, and different values do not (GOTEST-2). Method: one history has
// all groups of equal values, in several orders.
func TestValuesCompareByContent(t *testing.T) {
	var values []any
	var groups []int
	for group, class := range append(scalarClasses(), otherClasses()...) {
		for _, v := range class {
			values, groups = append(values, v), append(groups, group)
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 5 {
		got := texts(t, values...)
		for i := range got {
			for j := range i {
				if (got[i] == got[j]) != (groups[i] == groups[j]) {
					t.Fatalf("%T %q of group %d, and %T %q of group %d", values[i], got[i], groups[i], values[j], got[j], groups[j])
				}
			}
		}
		random.Shuffle(len(values), func(i, j int) {
			values[i], values[j], groups[i], groups[j] = values[j], values[i], groups[j], groups[i]
		})
	}
}

// Goal: a text that could stand for several values causes no false violation.
func TestAmbiguousTextEqualsEachValueThatPrintsAsIt(t *testing.T) {
	require.Equal(t, []string{"bob", "bob", "bob"}, texts(t, login{"bob", 1}, login{"bob", 2}, "bob"))
}

// Goal: every form of nil means that there is no value.
func TestNilIsNoValue(t *testing.T) {
	for _, v := range []any{
		nil, (*int)(nil), (*string)(nil), (*login)(nil), (*big.Int)(nil), new((*int)(nil)),
		[]byte(nil), blob(nil), net.IP(nil),
		sql.NullString{String: "stale"},
		&sql.Null[int]{},
	} {
		_, present, err := encode(v)
		require.NoError(t, err)
		require.False(t, present, "%#v", v)
	}
}

// Goal: messages show values in a form that their author recognizes.
func TestValuesStayReadable(t *testing.T) {
	require.Equal(t, []string{
		"1000000", "1.5s", "red", "{A:'Ann Lee' B:x}", "map[after:1s color:red(1)]", "2020-01-02T03:04:05Z",
		"login{User:bob id:1}", "login{User:bob id:2}", "{Name:m}", "{V:1 Next:^1}",
	}, texts(t,
		1e6, 1500*time.Millisecond, color(1), pair{"Ann Lee", "x"}, map[string]any{"color": color(1), "after": time.Second},
		time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC), login{"bob", 1}, login{"bob", 2}, &message{Name: "m"}, ring(1),
	))
}

// tree is a random value. Its strings are made of the characters that the encoding itself uses.
type tree struct {
	S string
	P *tree
	L []string
	m map[string]*tree
}

func randomTree(random *rand.Rand, depth int) *tree {
	word := func() (s string) {
		pieces := []string{"a", " ", "'", `\`, ":", "[", "]", "{", "}", "nil", "^1", " P:"}
		for range random.IntN(3) {
			s += pieces[random.IntN(len(pieces))]
		}
		return s
	}
	if depth == 0 || random.IntN(4) == 0 {
		return nil
	}
	out := &tree{S: word(), P: randomTree(random, depth-1), m: map[string]*tree{}}
	for range random.IntN(4) {
		out.L = append(out.L, word())
	}
	for range random.IntN(3) {
		out.m[word()] = randomTree(random, depth-1)
	}
	return out
}

// Goal: for values of one type, equality matches reflect.DeepEqual (GOTEST-2). Method: each
// random tree is built twice, at different addresses, and trees with equal texts are compared.
func TestRandomValuesAgreeWithDeepEqual(t *testing.T) {
	var values []any
	for seed := range uint64(3000) {
		for range 2 {
			values = append(values, []*tree{randomTree(rand.New(rand.NewPCG(seed, 1)), 1+int(seed%2))})
		}
	}
	got, first := texts(t, values...), map[string]any{}
	for i := 0; i < len(got); i += 2 {
		require.Equal(t, got[i], got[i+1])
		if other, ok := first[got[i]]; ok {
			require.True(t, reflect.DeepEqual(other, values[i]), got[i])
		}
		first[got[i]] = values[i]
	}
	require.Greater(t, len(first), 1000)
}

// Goal: a number is equal in all types that hold it exactly, and differs from its neighbor. Method:
// random integers and floats of every magnitude.
func TestRandomNumbersAgreeAcrossTypes(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 1000 {
		n := (random.Int64N(1<<53) - 1<<52) >> random.IntN(53) << random.IntN(10)
		got := texts(t, n, float64(n), big.NewInt(n), big.NewFloat(float64(n)), json.Number(fmt.Sprint(n, ".00")), n+1)
		require.Len(t, slices.Compact(got), 2, n)
		count, err := integer(float64(n))
		require.NoError(t, err)
		require.Equal(t, n, count)

		f := random.NormFloat64() * math.Pow10(random.IntN(30)-20)
		got = texts(t, f, json.Number(fmt.Sprintf("%g", f)), fmt.Sprint(f), math.Nextafter(f, math.Inf(1)))
		require.Len(t, slices.Compact(got), 2, f)
	}
}

// Goal: a counter can be read as any whole number, and as nothing else.
func TestCountsAreWholeNumbers(t *testing.T) {
	for _, v := range []any{
		1_000_000, uint32(1e6), 1e6, "1000000", "1e+06", []byte("1000000.00"), json.Number("1e6"), new(1e6),
		big.NewInt(1e6), time.Millisecond,
		sql.NullInt64{Int64: 1e6, Valid: true},
	} {
		n, err := integer(v)
		require.NoError(t, err)
		require.EqualValues(t, 1e6, n, "%#v", v)
	}
	for _, v := range []any{1.5, "many", "0x10", "4/2", uint64(1 << 63), 1e30, math.NaN(), pair{}, ring(1)} {
		_, err := integer(v)
		require.Error(t, err, "%#v", v)
	}
}

// Goal: the elements of a collection are encoded like single values.
func TestCollectionsHaveEncodedElements(t *testing.T) {
	want, _, _ := encode(pair{"a", "b"})
	set := map[pair]bool{{"a", "b"}: true}
	for _, c := range []any{[]pair{{"a", "b"}}, []*pair{{"a", "b"}}, &[1]any{pair{"a", "b"}}, set, maps.Keys(set)} {
		got, err := encodeAll(c)
		require.NoError(t, err)
		require.Equal(t, []string{want}, got)
	}
}

// Goal: a value with exponentially many paths is rejected in bounded time. Method: an encoder that
// has almost reached its bound gets a graph with 2^60 paths.
func TestHugeValueIsCutOff(t *testing.T) {
	var v any
	for range 60 {
		v = []any{v, v}
	}
	e := encoder{path: map[reference]int{}, parts: maxParts - 1000}
	e.write(reflect.ValueOf(v))
	require.Greater(t, e.parts, maxParts)
	require.Less(t, len(e.out), 10_000)
}
