package partitioncheck

import (
	"fmt"

	"github.com/holdfastdb/holdfast/spec"
	"github.com/holdfastdb/holdfast/spec/interp"
	"github.com/holdfastdb/holdfast/spec/lang"
	"github.com/holdfastdb/holdfast/spec/raftcheck"
)

// step is a step of the specification. The constants are in the order of the text.
type step int

const (
	stepCall step = iota
	stepSend
	stepReturn
	stepFail
	stepReceive
	stepPropose
	stepComplete
	stepLoseProposal
	stepRespond
	stepReject
	stepRespondToGet
	stepApply
	stepLoadState
	numSteps
)

var stepNames = [numSteps]string{
	stepCall: "Call", stepSend: "Send", stepReturn: "Return", stepFail: "Fail", stepReceive: "Receive",
	stepPropose: "Propose", stepComplete: "Complete", stepLoseProposal: "LoseProposal", stepRespond: "Respond",
	stepReject: "Reject", stepRespondToGet: "RespondToGet", stepApply: "Apply", stepLoadState: "LoadState",
}

// Program is the compiled specification. It is immutable, so partitions can share it.
type Program struct {
	raft  *raftcheck.Program
	steps [numSteps]*interp.Step
	// source has the steps as the text declares them.
	source        []*lang.Step
	state, answer *interp.Variable

	// These are the constants of the specification with the same names.
	get, put, delete, swap, other                            interp.Value
	noResult, notFound, done                                 interp.Value
	skipped, executed, repeated, sessionOpened, sessionEnded interp.Value
}

// Compile compiles the specification, which takes a few milliseconds.
func Compile() *Program {
	source := spec.Partition()
	raft := raftcheck.CompileExtension(source)
	code := raft.Code()
	p := &Program{
		raft: raft, source: source.OwnSteps(), state: code.Variable("state"), answer: code.Variable("answer"),

		get: code.Constant("Get"), put: code.Constant("Put"), delete: code.Constant("Delete"),
		swap: code.Constant("Swap"), other: code.Constant("Other"),

		noResult: code.Constant("NoResult"), notFound: code.Constant("NotFound"), done: code.Constant("Done"),

		skipped: code.Constant("Skipped"), executed: code.Constant("Executed"), repeated: code.Constant("Repeated"),
		sessionOpened: code.Constant("SessionOpened"), sessionEnded: code.Constant("SessionEnded"),
	}
	for i, s := range p.source {
		if i >= len(stepNames) || s.Name != stepNames[i] {
			panic(fmt.Sprintf("partitioncheck: step %s of partition.spec is not at its place in stepNames", s.Name))
		}
		p.steps[i] = code.Step(s.Name)
	}
	return p
}
