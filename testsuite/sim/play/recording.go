package play

// Recording is a run, for display. Lists are sorted by time.
type Recording struct {
	// Length is when the recording ends. Healed is when all faults ended.
	Length int64 `json:"length"`
	Healed int64 `json:"healed"`
	// Nodes is the number of nodes, of which the last Spares are spare ones.
	Nodes   int `json:"nodes"`
	Spares  int `json:"spares"`
	Clients int `json:"clients"`
	// Groups are the Raft groups.
	Groups []GroupName `json:"groups"`
	// Processes and Replicas have every change of a state.
	Processes []ProcessState `json:"processes"`
	Replicas  []ReplicaState `json:"replicas"`
	Entries   []Entry        `json:"entries"`
	Messages  []Message      `json:"messages"`
	Requests  []Request      `json:"requests"`
	Events    []Event        `json:"events"`
	Faults    []Fault        `json:"faults"`
	Cuts      []CutLink      `json:"cuts"`
	Verdict   Verdict        `json:"verdict"`
	// MessagesEnd is the time after which messages are missing, because there were too many; 0 if
	// none are.
	MessagesEnd int64 `json:"messages_end,omitempty"`
}

// GroupName names a Raft group.
type GroupName struct {
	ID   uint64 `json:"id"`
	Name string `json:"name"`
	// Partition: it has keys of its own, beside others.
	Partition bool `json:"partition,omitempty"`
}

// ProcessState is the state of a node's process from At on.
type ProcessState struct {
	At   int64 `json:"at"`
	Node int   `json:"node"`
	// State is "up", "down", "paused", or "stopped" for a node that stopped serving by itself.
	State string `json:"state"`
}

// ReplicaState is the state of a node's replica of a group from At on.
type ReplicaState struct {
	At    int64  `json:"at"`
	Node  int    `json:"node"`
	Group uint64 `json:"group"`
	// Role is "follower", "pre-candidate", "candidate" or "leader", and "" if the node has no
	// replica any more. A node that is down keeps its last state, on its disk.
	Role string `json:"role"`
	Term uint64 `json:"term"`
	// Leader is the node that it follows, 0 if it knows none.
	Leader int `json:"leader,omitempty"`
	// Last is the index of the last entry, Durable of the last one that is on disk. Commit is the
	// commit index, as far as the replica knows.
	Last    uint64 `json:"last"`
	Durable uint64 `json:"durable"`
	Commit  uint64 `json:"commit"`
	// Terms holds the terms of the newest entries, up to the entry at index Last.
	Terms []uint64 `json:"terms,omitempty"`
	// Quiet: the group is idle and sends no heartbeats.
	Quiet bool `json:"quiet,omitempty"`
}

// Entry says what an entry of a log contains.
type Entry struct {
	Group uint64 `json:"group"`
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Text  string `json:"text"`
	// Client: a client wrote it.
	Client bool `json:"client,omitempty"`
}

// Message is a message between nodes, or between a client and a node.
type Message struct {
	At int64 `json:"at"`
	// End is when it arrived or was lost, -1 if it was still on its way at the end.
	End int64 `json:"end"`
	// From and To are numbers of nodes, or -1 for client 1, -2 for client 2, and so on.
	From int `json:"from"`
	To   int `json:"to"`
	// Kind is "vote", "append", "heartbeat", "request" or "other"; Answer: it answers one of those.
	Kind   string `json:"kind"`
	Answer bool   `json:"answer,omitempty"`
	Text   string `json:"text"`
	// Lost is why it did not arrive, "" if it did.
	Lost  string `json:"lost,omitempty"`
	Group uint64 `json:"group,omitempty"`
}

// Request is an operation of a client.
type Request struct {
	At int64 `json:"at"`
	// End is when the client got the answer or gave up, -1 if neither happened.
	End    int64  `json:"end"`
	Client int    `json:"client"`
	What   string `json:"what"`
	// Outcome is "ok", "failed" or "unknown".
	Outcome string `json:"outcome,omitempty"`
	Answer  string `json:"answer,omitempty"`
	// Final: the last check sent it.
	Final bool `json:"final,omitempty"`
}

// Event is a sentence about what happens.
type Event struct {
	At   int64  `json:"at"`
	Text string `json:"text"`
	// Kind is "election", "leader", "write", "client", "fault", "process", "placement" or
	// "violation".
	Kind  string `json:"kind"`
	Node  int    `json:"node,omitempty"`
	Group uint64 `json:"group,omitempty"`
}

// Fault is a fault, or a change by an operator, while it is active.
type Fault struct {
	At int64 `json:"at"`
	// End is -1 if it lasted until the end.
	End   int64  `json:"end"`
	Kind  string `json:"kind"`
	Nodes []int  `json:"nodes,omitempty"`
}

// CutLink is one direction of a link while it is cut, by one fault or by several.
type CutLink struct {
	At int64 `json:"at"`
	// End is -1 if the link was still cut at the end.
	End int64 `json:"end"`
	// From and To are numbered as in Message.
	From int `json:"from"`
	To   int `json:"to"`
}

// Verdict is the result of the checks, in plain words.
type Verdict struct {
	// Outcome is "pass", "violation", "liveness", "unknown" or "vacuous".
	Outcome string `json:"outcome"`
	Meaning string `json:"meaning"`
	// Reasons are why it is not a pass.
	Reasons []string `json:"reasons,omitempty"`
	// Violations are in the order in which they were found.
	Violations []Violation `json:"violations,omitempty"`
}

// Violation is a violated guarantee.
type Violation struct {
	// At is 0 if the time is not known.
	At     int64  `json:"at"`
	Oracle string `json:"oracle"`
	// Promise is the guarantee that should hold, and Message is what was observed.
	Promise string `json:"promise"`
	Message string `json:"message"`
	// Others are requests that contradict a wrong answer.
	Others []string `json:"others,omitempty"`
	Node   int      `json:"node,omitempty"`
	Group  uint64   `json:"group,omitempty"`
}
