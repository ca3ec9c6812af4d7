package plural

import "strconv"

// Of returns a count and a noun with a regular plural: "1 node", "3 nodes".
func Of(n int, noun string) string {
	return strconv.Itoa(n) + " " + Form(n, noun, noun+"s")
}

// Form returns the words that agree with a count, such as "is" or "are".
func Form(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}
