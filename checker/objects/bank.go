package objects

import "errors"

// checkBank decides one object of the bank model.
func checkBank(c *checking, ops []*Operation) decision {
	c.budget.Stop(errors.ErrUnsupported)
	return decision{undecided: true}
}
