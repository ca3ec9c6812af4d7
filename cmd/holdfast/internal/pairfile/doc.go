// Package pairfile reads keys and values from files of other programs.
//
//	{"key":"user1","value":"john"}                     `holdfast export`
//	{"pairs":[{"key":"user1","value":"john"}]}         `holdfast scan -o json`
//	{"kvs":[{"key":"dXNlcjE=","value":"am9obg==",…}]}  `etcdctl get --prefix "" -w json`
//	user1,john                                         CSV, as spreadsheets and PowerShell save it
//	"user1","john"                                     CSV that redis-cli has quoted
//
// CSV is read in three steps: record.go splits text into records, dialect.go and header.go infer
// the separator and the header from the first records, and csv.go turns records into pairs.
//
// Invariants:
//
//	PAIRS-1  Input that can be read in two ways is an AmbiguityError, which names the option that
//	         settles it.
//	PAIRS-2  Errors name the line.
//	PAIRS-3  Memory is bounded by the largest pair.
//	PAIRS-4  The bytes between the quotes of a CSV field are preserved, including CR and LF. Only
//	         the character encoding is converted, and invalid text is never replaced.
package pairfile
