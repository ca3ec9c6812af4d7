package overlay

// SameFunctions reports whether each function that the edits change has the same code in the trees
// of both overlays. As for an edit, only tokens count, and not the file that has the function. A
// function that is missing from one of the trees is not the same.
func (o *Overlay) SameFunctions(other *Overlay, edits []Edit) bool {
	for _, e := range edits {
		ours, theirs := o.declaration(e), other.declaration(e)
		if ours == "" || theirs == "" || !sameTokens(ours, theirs) {
			return false
		}
	}
	return true
}

// declaration returns the signature and the body of the function that an edit names, or "" if the
// tree has no such function.
func (o *Overlay) declaration(e Edit) string {
	pkg, err := o.load(e.Package)
	if err != nil {
		return ""
	}
	f := pkg.function(e.Func)
	if f == nil {
		return ""
	}
	return f.file.between(f.decl.Pos(), f.decl.End())
}
