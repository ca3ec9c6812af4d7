package raftcheck

import (
	"fmt"

	"github.com/holdfastdb/holdfast/spec"
	"github.com/holdfastdb/holdfast/spec/interp"
	"github.com/holdfastdb/holdfast/spec/lang"
)

// step is a step of the specification. The constants are in the order of the text.
type step int

const (
	stepUpdateTerm step = iota
	stepStepDown
	stepBecomeCandidate
	stepRequestVote
	stepGrantVote
	stepSendVote
	stepBecomeLeader
	stepLeaderAppend
	stepAppendEntries
	stepMatchEntries
	stepMatchCommitted
	stepFollowCommit
	stepInstallSnapshot
	stepAcknowledge
	stepAdvanceCommitIndex
	stepReportCommit
	stepPersist
	stepRestart
	stepBeginRead
	stepConfirmLeader
	stepGrantReadIndex
	stepGrantLeaseRead
	stepAcceptReadIndex
	stepServeRead
	numSteps
)

var stepNames = [numSteps]string{
	stepUpdateTerm:         "UpdateTerm",
	stepStepDown:           "StepDown",
	stepBecomeCandidate:    "BecomeCandidate",
	stepRequestVote:        "RequestVote",
	stepGrantVote:          "GrantVote",
	stepSendVote:           "SendVote",
	stepBecomeLeader:       "BecomeLeader",
	stepLeaderAppend:       "LeaderAppend",
	stepAppendEntries:      "AppendEntries",
	stepMatchEntries:       "MatchEntries",
	stepMatchCommitted:     "MatchCommitted",
	stepFollowCommit:       "FollowCommit",
	stepInstallSnapshot:    "InstallSnapshot",
	stepAcknowledge:        "Acknowledge",
	stepAdvanceCommitIndex: "AdvanceCommitIndex",
	stepReportCommit:       "ReportCommit",
	stepPersist:            "Persist",
	stepRestart:            "Restart",
	stepBeginRead:          "BeginRead",
	stepConfirmLeader:      "ConfirmLeader",
	stepGrantReadIndex:     "GrantReadIndex",
	stepGrantLeaseRead:     "GrantLeaseRead",
	stepAcceptReadIndex:    "AcceptReadIndex",
	stepServeRead:          "ServeRead",
}

// variable is a var of the specification that the translation reads.
type variable int

const (
	varCurrentTerm variable = iota
	varVotedFor
	varRole
	varLog
	varCommit
	varMatched
	varDurableTerm
	varDurableVote
	varDurableLog
	varLeaderLog
	varLeaderCommit
	varLongestCommit
	varLastRead
	varReadTerm
	varReadFloor
	varNoSuccessor
	varConfirmed
	varGrantedIndex
	varReadIndex
	numVariables
)

var variableNames = [numVariables]string{
	varCurrentTerm:   "currentTerm",
	varVotedFor:      "votedFor",
	varRole:          "role",
	varLog:           "log",
	varCommit:        "commit",
	varMatched:       "matched",
	varDurableTerm:   "durableTerm",
	varDurableVote:   "durableVote",
	varDurableLog:    "durableLog",
	varLeaderLog:     "leaderLog",
	varLeaderCommit:  "leaderCommit",
	varLongestCommit: "longestCommit",
	varLastRead:      "lastRead",
	varReadTerm:      "readTerm",
	varReadFloor:     "readFloor",
	varNoSuccessor:   "noSuccessor",
	varConfirmed:     "confirmed",
	varGrantedIndex:  "grantedIndex",
	varReadIndex:     "readIndex",
}

// Program is the compiled specification. It is immutable, so groups can share it.
type Program struct {
	source    *lang.Spec
	code      *interp.Program
	steps     [numSteps]*interp.Step
	variables [numVariables]*interp.Variable
	// follower, candidate and leader are the values of the var role.
	follower, candidate, leader interp.Value
}

// Compile compiles the specification, which takes a few milliseconds.
func Compile() *Program { return CompileExtension(spec.Raft()) }

// CompileExtension compiles a specification that imports raft.spec.
func CompileExtension(source *lang.Spec) *Program {
	code, err := interp.Compile(source)
	if err != nil {
		panic(fmt.Sprintf("raftcheck: %v", err))
	}
	p := &Program{
		source: source, code: code,
		follower: code.Constant("Follower"), candidate: code.Constant("Candidate"), leader: code.Constant("Leader"),
	}
	steps := code.Steps()
	if source.Base != nil {
		steps = steps[:len(source.Base.Steps)]
	}
	for i, s := range steps {
		if i >= len(stepNames) || s.Name() != stepNames[i] {
			panic(fmt.Sprintf("raftcheck: step %s of raft.spec is not at its place in stepNames", s.Name()))
		}
		p.steps[i] = s
	}
	for v, name := range variableNames {
		p.variables[v] = code.Variable(name)
	}
	return p
}
