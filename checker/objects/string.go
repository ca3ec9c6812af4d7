package objects

// checkString decides one object of the string model.
func checkString(c *checking, ops []*Operation) decision {
	return c.search(ops)
}
