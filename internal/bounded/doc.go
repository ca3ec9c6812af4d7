// Package bounded reads files whose size is under the user's control, so that a wrong, huge or
// endless file ends in an error instead of exhausting memory.
//
// Contract, by number:
//
//	BOUND-1  At most one byte more than the limit is read. A regular file that exceeds the limit is
//	         not read at all.
//	BOUND-2  JSON that passes CheckJSON decodes into a bounded number of Go values.
package bounded
