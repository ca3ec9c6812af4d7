package objects

import "errors"

// checkComments decides one object of the comments model.
func checkComments(c *checking, ops []*Operation) decision {
	c.budget.Stop(errors.ErrUnsupported)
	return decision{undecided: true}
}
