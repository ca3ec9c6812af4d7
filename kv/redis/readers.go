package redis

import "time"

// Jobs that only read have their own queue for each key. In the queue of the writers a slow one
// would hold up those behind it, and a transaction that it shared with them would keep the key
// reserved while it runs.

// queueOf returns the name of the combiner's queue for a job that begins with reading key. If that
// happens to be another key, two queues are merely one.
func queueOf(key []byte, onlyReads bool) []byte {
	if onlyReads {
		return append([]byte("\xffreaders\xff"), key...)
	}
	return key
}

// onlyReads reports whether the script says that it does not write, or was slow and did not write
// the last time. Quick scripts that sometimes write, like rate limiters, belong with the writers.
func (s *scriptRun) onlyReads() bool {
	return s.readOnly || s.conn.server.scripts.isSlowReader(s.caller.Identity(), s.script)
}

// noteExecution remembers what onlyReads needs to know about an execution.
func (s *scriptRun) noteExecution(took time.Duration, wrote bool) {
	s.conn.server.scripts.setSlowReader(s.caller.Identity(), s.script, !wrote && took > maxCombinedTime)
}
