package partitioncheck

import "github.com/holdfastdb/holdfast/spec/interp"

// mapValue is an index into maps.nodes.
type mapValue = interp.Value

const (
	emptyMap mapValue = 0
	// absent is the value of a key that a map does not have.
	absent interp.Value = 0
)

// maps holds each map that has occurred, as a persistent binary tree. Key 0 is at the root, odd
// keys are in its first subtree, and even keys in its second. Small keys have short paths.
type maps struct {
	nodes []mapNode
	// updates makes the same update of the same map give the same value, so that the states of two
	// replicas are compared as numbers. It begins with a placeholder.
	updates []update
}

type mapNode struct {
	value    interp.Value
	children [2]int32
	// update is the latest update of the map whose root this is, or 0. Few maps have more than one.
	update int32
}

type update struct {
	key, value       interp.Value
	result, previous int32
}

func newMaps() maps { return maps{nodes: []mapNode{{}}, updates: []update{{}}} }

func (t *maps) get(m mapValue, key interp.Value) interp.Value {
	for k := uint64(key); k != 0 && m != emptyMap; k = (k - 1) / 2 {
		m = mapValue(t.nodes[m].children[(k-1)%2])
	}
	return t.nodes[m].value
}

func (t *maps) put(m mapValue, key, value interp.Value) mapValue {
	for i := t.nodes[m].update; i != 0; i = t.updates[i].previous {
		if u := &t.updates[i]; u.key == key && u.value == value {
			return mapValue(u.result)
		}
	}
	result := t.copyPath(m, uint64(key), value)
	t.updates = append(t.updates, update{key, value, int32(result), t.nodes[m].update})
	t.nodes[m].update = int32(len(t.updates) - 1)
	return result
}

func (t *maps) copyPath(m mapValue, key uint64, value interp.Value) mapValue {
	n := mapNode{value: t.nodes[m].value, children: t.nodes[m].children}
	if key == 0 {
		n.value = value
	} else {
		child := &n.children[(key-1)%2]
		*child = int32(t.copyPath(mapValue(*child), (key-1)/2, value))
	}
	t.nodes = append(t.nodes, n)
	return mapValue(len(t.nodes) - 1)
}

// state is the three maps of a state machine.
type state struct{ data, sessions, results mapValue }

// numbering gives each distinct item a number, from 0 on.
type numbering[T comparable] struct {
	items   []T
	numbers map[T]interp.Value
}

func (n *numbering[T]) of(item T) interp.Value {
	number, ok := n.numbers[item]
	if !ok {
		if n.numbers == nil {
			n.numbers = map[T]interp.Value{}
		}
		number = interp.Value(len(n.items))
		n.items, n.numbers[item] = append(n.items, item), number
	}
	return number
}
