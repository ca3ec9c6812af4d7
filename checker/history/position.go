package history

import "fmt"

// Position locates an operation in the file of another tool, so that messages can refer to it in
// the terms of that file. The zero value means that the position is not known.
type Position struct {
	// Line is the line of the operation's completion, or of its invocation if it has no completion.
	// Lines count from 1.
	Line int
	// Index is the :index of the same event. It is valid only if Indexed is set.
	Index   int64
	Indexed bool
}

// String returns a phrase that can follow a noun, such as ":index 7" or "on line 8". It returns ""
// for the zero value.
func (p Position) String() string {
	switch {
	case p.Indexed:
		return fmt.Sprintf(":index %d", p.Index)
	case p.Line > 0:
		return fmt.Sprintf("on line %d", p.Line)
	}
	return ""
}

// Position returns where an operation or a transaction is in the file that h was converted from.
func (h *History) Position(id OpID) Position {
	if id < 1 || int(id) > len(h.Positions) {
		return Position{}
	}
	return h.Positions[id-1]
}

// Ref returns what follows "operation" or "transaction" in a message: the position if it is known,
// and otherwise the ID.
func (h *History) Ref(id OpID) string {
	if ref := h.Position(id).String(); ref != "" {
		return ref
	}
	return fmt.Sprint(int64(id))
}
