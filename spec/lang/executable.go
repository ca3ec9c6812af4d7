package lang

// Bounds returns the relation that bounds a quantifier, and the position of the bound variable
// among the relation's arguments. Values for which the relation is false cannot affect the
// quantifier's result. The relation is nil unless t has one of these forms, in which the premise
// may also be a conjunction that begins with the relation:
//
//	(forall ((x S)) (=> (R ... x ...) BODY))
//	(exists ((x S)) (R ... x ...))
//
// R must be a background function or a var that is initially false, and x must be exactly one of
// its arguments and not occur in the others.
func (t *Term) Bounds() (relation *Term, position int) {
	switch {
	case len(t.Bound) == 1 && t.Op == OpExists:
		relation = t.Body
	case len(t.Bound) == 1 && t.Op == OpForall && t.Body.Op == "=>":
		relation = t.Body.Args[0]
	default:
		return nil, 0
	}
	if relation.Op == "and" {
		relation = relation.Args[0]
	}
	if relation.Op != OpApply || !enumerable(relation.Function) {
		return nil, 0
	}
	occurrences := 0
	relation.walk(func(sub *Term) {
		if sub.Local == t.Bound[0] {
			occurrences++
		}
	})
	for i, arg := range relation.Args {
		if occurrences == 1 && arg.Local == t.Bound[0] {
			return relation, i
		}
	}
	return nil, 0
}

func enumerable(f *Function) bool {
	return f.Kind == Background || f.Kind == Var && f.Body.Op == OpLiteral && f.Body.Value == 0
}

// firstUnbounded returns an unbounded quantifier in t or in a define that t uses, or nil.
func firstUnbounded(t *Term) (found *Term) {
	t.walk(func(sub *Term) {
		switch {
		case found != nil:
		case sub.Op == OpApply:
			found = sub.Function.unbounded
		case sub.Op == OpForall, sub.Op == OpExists:
			if relation, _ := sub.Bounds(); relation == nil {
				found = sub
			}
		}
	})
	return found
}

// checkExecutable fails unless the interpreter can evaluate t exactly (LANG-4).
func checkExecutable(t *Term, what string) {
	for _, f := range t.Dependencies() {
		if f.Kind == Ghost {
			fail(t.Line, "%s depends on the ghost %s, which the interpreter does not have: make it a var", what, f.Name)
		}
	}
	if q := firstUnbounded(t); q != nil {
		fail(t.Line, "%s depends on the unbounded quantifier on line %d: write (forall ((x S)) (=> (R x) ...)) or "+
			"(exists ((x S)) (and (R x) ...)), where R is a background function or a var that is initially false", what, q.Line)
	}
}

// checkStateless fails if t reads the state (LANG-3).
func checkStateless(t *Term, what string) {
	for _, f := range t.Dependencies() {
		if f.IsState() {
			fail(t.Line, "%s reads the state variable %s: use only background functions here", what, f.Name)
		}
	}
}
