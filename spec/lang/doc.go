// Package lang parses and checks specifications. spec/lang/README.md describes the
// language. The result is a tree in which every name is resolved and every term has a sort. Both
// the proof-goal generator (package proof) and the interpreter (package interp) work on that tree,
// and rely on these invariants instead of checking them again:
//
//	LANG-1 Every term is well sorted, and every name has exactly one meaning: no declaration is
//	       repeated, and no parameter or bound variable hides another name.
//	LANG-2 Nothing is circular. A define or an initial value uses only earlier declarations, and a
//	       lemma uses only earlier lemmas, and itself only through a single induct clause.
//	LANG-3 Axioms and initial values do not read the state.
//	LANG-4 Guards and the values of vars are executable: they read no ghost, and each of their
//	       quantifiers is bounded, also inside the defines that they use.
//	LANG-5 A step assigns each variable at most once, and only ghosts have wildcards.
//	LANG-6 Parse and Load never panic. Each mistake in a text has a file name and a line.
//	LANG-7 A specification sets no variable that it imports, and uses only the theorems of its base.
package lang
