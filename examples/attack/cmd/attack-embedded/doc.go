// Command attack-embedded puts an HTTP server in front of a storage library, so that the http
// driver can perform the workload set on it. The data is in the current directory.
//
//	attack-embedded -listen HOST:PORT -store NAME [-sync=false]
//
//	POST /SET/ELEMENT    insert an element
//	GET /SET             list the elements, one on each line
//
// To test another library, copy the file of a store, and add its function to the map in main.go.
// Choose small thresholds, so that flushes and compactions happen within a run.
//
// The server neither retries nor repairs anything, and never syncs a file or closes the store, so
// that a run tests only the library. SQLite needs cgo: without it, the other stores still work.
package main
