package process

import "time"

// Exit describes a node that ended by itself.
type Exit struct {
	Node uint64
	// Status says how it ended, such as "exit status 1", and Output has its last lines.
	Status, Output string
	// Fatal is the FatalLine of its output.
	Fatal string
	// At is when it ended.
	At time.Time
	// Excuse is the fault that may explain the exit, or "".
	Excuse Excuse
}

// Excuse is a fault after which a correct server may stop. It completes "the node exited".
type Excuse string

const (
	// Damaged is for a node that has not served since it was wiped, or that does not start with
	// corrupted files.
	Damaged Excuse = "after its data was wiped or corrupted"
	// LateDamage is for a node that was serving with corrupted files. It may have noticed the damage
	// only now, or have crashed for another reason.
	LateDamage Excuse = "some time after its data was corrupted"
	// DiskError is for a node whose disk has failed, until it next loses power.
	DiskError Excuse = "after a call on its disk had failed"
	// Expected is for an exit that the test lists as a part of the server's design.
	Expected Excuse = "as the setting exits expects"
)
