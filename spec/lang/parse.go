package lang

import "slices"

type parser struct {
	spec *Spec
	// declared has the line of each name, by namespace and name. An imported name has the line of
	// the import.
	declared map[[2]string]int
	// functions and lemmas have only the declarations that are completely checked, so that none can
	// refer to itself or to a later one (LANG-2).
	functions map[string]*Function
	lemmas    map[string]*Lemma
}

// namespaces maps the keyword of each declaration to the namespace of its name.
var namespaces = map[string]string{
	"sort":     "sort",
	"function": "function", "define": "function", "var": "function", "ghost": "function",
	"axiom":     "axiom",
	"invariant": "invariant",
	"lemma":     "lemma", "theorem": "lemma",
	"step": "step",
}

// declarations checks one namespace after the other, each in the order of the text.
func (p *parser) declarations(all []*sexpr) {
	forms := map[string][]*sexpr{}
	for _, e := range all {
		namespace := namespaces[e.head()]
		if e.head() == "import" {
			fail(e.line, "a specification has at most one import, which must be its first declaration")
		}
		if namespace == "" {
			fail(e.line, "%s is not a declaration: use sort, function, axiom, define, var, ghost, step, invariant, lemma or theorem", e.describe())
		}
		e.expect(len(e.list) >= 2, "a name after "+e.head())
		p.declare(namespace, e.list[1])
		forms[namespace] = append(forms[namespace], e)
	}
	for _, e := range forms["sort"] {
		p.sortDeclaration(e)
	}
	for _, e := range forms["function"] {
		p.functionDeclaration(e)
	}
	for _, e := range forms["axiom"] {
		p.axiom(e)
	}
	p.invariants(forms["invariant"])
	for _, e := range forms["lemma"] {
		p.lemma(e)
	}
	for _, e := range forms["step"] {
		p.step(e)
	}
}

func (p *parser) sortDeclaration(e *sexpr) {
	e.expect(len(e.list) == 2, "(sort NAME)")
	s := Sort(e.list[1].atom)
	if s == Bool || s == Int {
		fail(e.line, "the sort %s is built in: remove this declaration", s)
	}
	p.spec.Sorts = append(p.spec.Sorts, s)
}

func (p *parser) functionDeclaration(e *sexpr) {
	checkNotReserved(e.list[1])
	f := &Function{Name: e.list[1].atom, Kind: Kind(e.head())}
	if f.Kind == Background {
		e.expect(len(e.list) == 4 && e.list[2].atom == "", "(function NAME (SORT ...) SORT)")
		for _, sort := range e.list[2].list {
			f.Params = append(f.Params, &Local{Sort: p.sort(sort)})
		}
		f.Sort = p.sort(e.list[3])
	} else {
		e.expect(len(e.list) == 5, "("+e.head()+" NAME ((NAME SORT) ...) SORT VALUE)")
		f.Params, f.Sort = p.params(nil, e.list[2]), p.sort(e.list[3])
		f.Body = p.term(f.Params, e.list[4], f.Sort)
	}
	if (f.Kind == Background || f.Kind == Var) && len(f.Params) > MaxArity {
		fail(e.line, "%s has %d parameters, but a %s may have at most %d", f.Name, len(f.Params), f.Kind, MaxArity)
	}
	if f.IsState() {
		checkStateless(f.Body, "the initial value of "+f.Name)
	}
	switch f.Kind {
	case Var:
		checkExecutable(f.Body, "the initial value of "+f.Name)
	case Define:
		f.dependencies, f.unbounded = f.Body.Dependencies(), firstUnbounded(f.Body)
	}
	p.functions[f.Name] = f
	p.spec.Functions = append(p.spec.Functions, f)
}

func (p *parser) axiom(e *sexpr) {
	e.expect(len(e.list) == 3, "(axiom NAME FORMULA)")
	axiom := &Formula{Name: e.list[1].atom, Body: p.term(nil, e.list[2], Bool)}
	checkStateless(axiom.Body, "the axiom "+axiom.Name)
	p.spec.Axioms = append(p.spec.Axioms, axiom)
}

// invariants checks all invariants together, because a from clause may name a later invariant.
func (p *parser) invariants(forms []*sexpr) {
	for _, e := range forms {
		p.spec.Invariants = append(p.spec.Invariants, &Claim{Formula: Formula{Name: e.list[1].atom}})
	}
	for i, e := range forms {
		p.claim(p.spec.Invariants[i], nil, e)
	}
}

// claim fills c from an invariant or an ensure clause.
func (p *parser) claim(c *Claim, s scope, e *sexpr) {
	hasFrom := len(e.list) == 4 && e.list[2].head() == "from"
	e.expect(len(e.list) == 3 || hasFrom, "("+e.head()+" NAME [(from INVARIANT ...)] FORMULA)")
	c.Body, c.From = p.term(s, e.list[len(e.list)-1], Bool), p.spec.Invariants
	if hasFrom {
		c.From = p.from(c, e.list[2])
	}
}

// from returns the invariants that a from clause of c names, and c itself if it is an invariant.
func (p *parser) from(c *Claim, e *sexpr) []*Claim {
	named := map[string]bool{}
	for _, name := range e.list[1:] {
		if p.lineOf("invariant", name.atom) == 0 {
			fail(name.line, "%s is not an invariant: correct the name, or write (use NAME) for a lemma", name.describe())
		}
		named[name.atom] = true
	}
	return slices.DeleteFunc(slices.Clone(p.spec.Invariants), func(inv *Claim) bool { return inv != c && !named[inv.Name] })
}

func (p *parser) lemma(e *sexpr) {
	e.expect(len(e.list) >= 4, "("+e.head()+" NAME ((NAME SORT) ...) CLAUSE ... FORMULA)")
	l := &Lemma{Theorem: e.head() == "theorem", Params: p.params(nil, e.list[2])}
	l.Name, l.From = e.list[1].atom, p.spec.Invariants
	last, hasFrom := len(e.list)-1, false
	for _, clause := range e.list[3:last] {
		switch head := clause.head(); {
		case head == "use":
			l.Uses = append(l.Uses, p.use(l.Params, clause))
		case head == "from" && !hasFrom:
			l.From, hasFrom = p.from(&l.Claim, clause), true
		case head == "induct" && l.Induction == nil: // two measures could justify each other
			l.Induction = p.induction(l, clause)
		default:
			fail(clause.line, "unexpected %s: before its formula, a lemma has use clauses and at most one from and one induct clause", clause.describe())
		}
	}
	l.Body = p.term(l.Params, e.list[last], Bool)
	p.lemmas[l.Name] = l
	p.spec.Lemmas = append(p.spec.Lemmas, l)
}

func (p *parser) induction(l *Lemma, e *sexpr) *Induction {
	if len(e.list) != 2+len(l.Params) {
		fail(e.line, "expected (induct MEASURE ARG ...) with one argument for each of the %d parameters of %s", len(l.Params), l.Name)
	}
	return &Induction{Measure: p.term(l.Params, e.list[1], Int), Args: p.lemmaArgs(l.Params, l, e.list[2:])}
}

func (p *parser) use(s scope, e *sexpr) Instance {
	e.expect(len(e.list) >= 2, "(use LEMMA ARG ...)")
	name, args := e.list[1], e.list[2:]
	l, line := p.lemmas[name.atom], p.lineOf("lemma", name.atom)
	switch {
	case l == nil && line != 0:
		fail(e.line, "a lemma may use only earlier lemmas, but %s is on line %d: move it up, or use induct for the lemma itself", name.atom, line)
	case l == nil && p.importsLemma(name.atom):
		fail(e.line, "%s is only a lemma of %s: make it a theorem there", name.atom, p.spec.Base.Name)
	case l == nil:
		fail(e.line, "%s is not a lemma: correct the name, or write (from NAME) for an invariant", name.describe())
	case len(args) > len(l.Params):
		fail(e.line, "%s takes at most %d arguments, but has %d", l.Name, len(l.Params), len(args))
	}
	return Instance{Lemma: l, Args: p.lemmaArgs(s, l, args)}
}

// lemmaArgs returns one term for each parameter of l: nil if the argument is _ or missing.
func (p *parser) lemmaArgs(s scope, l *Lemma, args []*sexpr) []*Term {
	terms := make([]*Term, len(l.Params))
	for i, arg := range args {
		if arg.atom != "_" {
			terms[i] = p.term(s, arg, l.Params[i].Sort)
		}
	}
	return terms
}
