package workload

import (
	"fmt"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/history"
)

const oracleSession = "session"

// checkSessions checks the session guarantees of the workload set. An error ends the session of a
// client, since a driver may then connect again.
func checkSessions(r *Review) {
	// For each client and key, known has the operation that has first shown each value to it.
	known := map[int]map[string]map[string]*Entry{}
	reported := map[string]bool{}
	for i := range r.run.Entries {
		e := &r.run.Entries[i]
		if e.Invalid && e.refused() {
			continue // That is the response that the request asks for.
		}
		if e.Outcome != history.OK || known[e.Client] == nil {
			known[e.Client] = map[string]map[string]*Entry{}
		}
		if e.Outcome != history.OK {
			continue
		}
		if known[e.Client][e.Op.Key] == nil {
			known[e.Client][e.Op.Key] = map[string]*Entry{}
		}
		values := known[e.Client][e.Op.Key]
		if e.Op.Kind == driver.Insert {
			values[e.Op.Value] = e
			continue
		}
		read := setOf(e.Result.Values)
		for value, source := range values {
			aspect, what := "monotonic-reads", "which it had read before"
			if source.Op.Kind == driver.Insert {
				aspect, what = "read-your-writes", "which it had inserted itself"
			}
			if !read[value] && !reported[aspect] {
				reported[aspect] = true
				message := fmt.Sprintf("client %d did not read the value %s, %s", e.Client, show(value), what)
				r.Add(Finding{Oracle: oracleSession, Aspect: aspect, Message: message, Entries: []Entry{*source, *e}})
			}
		}
		for value := range read {
			if values[value] == nil {
				values[value] = e
			}
		}
	}
}
