package commitcheck

import (
	"fmt"

	"github.com/holdfastdb/holdfast/spec"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// step is a step of the specification.
type step int

const (
	enterTerm step = iota
	startAttempt
	prepare
	replacePrepared
	receiveVote
	proposeCommit
	commit
	abort
	learnCommitFailed
	answerCommitted
	answerAborted
	sendCommit
	commitPrepared
	acknowledgeCommit
	forget
	sendAbort
	rejectQuery
	sendAbortPart
	abortPrepared
	writeKey
	readKey
	readPartition
	listPart
	numSteps
)

var stepNames = [numSteps]string{
	enterTerm: "EnterTerm", startAttempt: "StartAttempt", prepare: "Prepare", replacePrepared: "ReplacePrepared",
	receiveVote: "ReceiveVote", proposeCommit: "ProposeCommit", commit: "Commit", abort: "Abort",
	learnCommitFailed: "LearnCommitFailed", sendCommit: "SendCommit", commitPrepared: "CommitPrepared",
	acknowledgeCommit: "AcknowledgeCommit", forget: "Forget", sendAbort: "SendAbort", rejectQuery: "RejectQuery",
	sendAbortPart: "SendAbortPart", abortPrepared: "AbortPrepared", writeKey: "WriteKey", readKey: "ReadKey",
	readPartition: "ReadPartition", listPart: "ListPart", answerCommitted: "AnswerCommitted", answerAborted: "AnswerAborted",
}

// Program is the compiled specification. It is immutable, so checkers can share it.
type Program struct {
	code                  *interp.Program
	steps                 [numSteps]*interp.Step
	outcome, phase, vote  *interp.Variable
	undecided, notStarted interp.Value
}

// Compile compiles the specification.
func Compile() *Program {
	code, err := interp.Compile(spec.Commit())
	if err != nil {
		panic(fmt.Sprintf("commitcheck: %v", err))
	}
	p := &Program{
		code: code, outcome: code.Variable("outcome"), phase: code.Variable("phase"), vote: code.Variable("vote"),
		undecided: code.Constant("Undecided"), notStarted: code.Constant("NotStarted"),
	}
	for s, name := range stepNames {
		p.steps[s] = code.Step(name)
	}
	return p
}
