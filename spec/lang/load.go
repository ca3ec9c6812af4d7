package lang

import (
	"errors"
	"path"
	"slices"
)

// Parse parses and checks a specification that imports no other. The name appears in errors, which
// have the type *Error.
func Parse(name, text string) (*Spec, error) {
	return Load(name, func(file string) ([]byte, error) {
		if file != name {
			return nil, errors.New("only one text was given")
		}
		return []byte(text), nil
	})
}

// Load is like Parse for a file, and for the file that it imports. That file is in the same
// directory. Names are separated by slashes.
func Load(name string, readFile func(name string) ([]byte, error)) (*Spec, error) {
	return (&loader{readFile: readFile}).load(name)
}

type loader struct {
	readFile func(name string) ([]byte, error)
	// open has the files that are being loaded, each imported by the one before it.
	open []string
}

func (l *loader) load(name string) (spec *Spec, err error) {
	text, err := l.readFile(name)
	if err != nil {
		return nil, err
	}
	defer func() {
		switch r := recover().(type) {
		case nil:
		case *Error:
			r.File = name
			spec, err = nil, r
		default:
			panic(r)
		}
	}()
	l.open = append(l.open, path.Clean(name))
	p := &parser{
		spec:      &Spec{Name: name},
		declared:  map[[2]string]int{},
		functions: map[string]*Function{},
		lemmas:    map[string]*Lemma{},
	}
	all := read(string(text))
	if len(all) > 0 && all[0].head() == "import" {
		p.inherit(l.base(name, all[0]), all[0].line)
		all = all[1:]
	}
	p.declarations(all)
	return p.spec, nil
}

// base loads the file that the declaration e imports.
func (l *loader) base(importer string, e *sexpr) *Spec {
	e.expect(len(e.list) == 2 && path.Base(e.list[1].atom) == e.list[1].atom, "(import FILE), with a file in the same directory")
	name := path.Join(path.Dir(importer), e.list[1].atom)
	if slices.Contains(l.open, name) {
		fail(e.line, "the import of %s is circular: remove it", name)
	}
	base, err := l.load(name)
	if err != nil {
		fail(e.line, "cannot import %s: %v", name, err)
	}
	return base
}

// inherit declares what a base offers: all but its invariants and the lemmas that are no theorems
// (LANG-7).
func (p *parser) inherit(base *Spec, line int) {
	s := p.spec
	s.Base, s.Sorts, s.Functions, s.Axioms = base, slices.Clone(base.Sorts), slices.Clone(base.Functions), slices.Clone(base.Axioms)
	declare := func(namespace, name string) { p.declared[[2]string{namespace, name}] = line }
	for _, sort := range base.Sorts {
		declare("sort", string(sort))
	}
	for _, f := range base.Functions {
		declare("function", f.Name)
		p.functions[f.Name] = f
	}
	for _, axiom := range base.Axioms {
		declare("axiom", axiom.Name)
	}
	for _, l := range base.Lemmas {
		if l.Theorem {
			declare("lemma", l.Name)
			p.lemmas[l.Name] = l
		}
	}
	for _, step := range base.Steps {
		declare("step", step.Name)
		imported := *step
		imported.Uses, imported.Ensures = nil, nil
		s.Steps = append(s.Steps, &imported)
	}
}

func (p *parser) importsLemma(name string) bool {
	return p.spec.Base != nil && slices.ContainsFunc(p.spec.Base.Lemmas, func(l *Lemma) bool { return l.Name == name })
}
