package raftcheck

import (
	"github.com/holdfastdb/holdfast/spec"
	"github.com/holdfastdb/holdfast/spec/interp"
)

var (
	specification = spec.Raft()
	program       = compile()
)

func compile() *interp.Program {
	p, err := interp.Compile(specification)
	if err != nil {
		panic(err)
	}
	return p
}

// step is a step of the specification, with its position there.
type step struct {
	*interp.Step
	number int
}

func stepNamed(name string) step {
	for i, s := range program.Steps() {
		if s.Name() == name {
			return step{s, i}
		}
	}
	panic("raftcheck: raft.spec has no step " + name)
}

var (
	stepUpdateTerm         = stepNamed("UpdateTerm")
	stepStepDown           = stepNamed("StepDown")
	stepBecomeCandidate    = stepNamed("BecomeCandidate")
	stepRequestVote        = stepNamed("RequestVote")
	stepGrantVote          = stepNamed("GrantVote")
	stepSendVote           = stepNamed("SendVote")
	stepBecomeLeader       = stepNamed("BecomeLeader")
	stepLeaderAppend       = stepNamed("LeaderAppend")
	stepAppendEntries      = stepNamed("AppendEntries")
	stepInstallSnapshot    = stepNamed("InstallSnapshot")
	stepAcknowledge        = stepNamed("Acknowledge")
	stepAdvanceCommitIndex = stepNamed("AdvanceCommitIndex")
	stepLearnCommitIndex   = stepNamed("LearnCommitIndex")
	stepPersist            = stepNamed("Persist")
	stepRestart            = stepNamed("Restart")
	stepBeginRead          = stepNamed("BeginRead")
	stepConfirmLeader      = stepNamed("ConfirmLeader")
	stepGrantReadIndex     = stepNamed("GrantReadIndex")
	stepAcceptReadIndex    = stepNamed("AcceptReadIndex")
	stepServeRead          = stepNamed("ServeRead")
)

var (
	varCurrentTerm  = program.Variable("currentTerm")
	varVotedFor     = program.Variable("votedFor")
	varRole         = program.Variable("role")
	varLog          = program.Variable("log")
	varDurableTerm  = program.Variable("durableTerm")
	varDurableVote  = program.Variable("durableVote")
	varDurableLog   = program.Variable("durableLog")
	varLeaderLog    = program.Variable("leaderLog")
	varLeaderCommit = program.Variable("leaderCommit")
	varLastRead     = program.Variable("lastRead")
	varReadTerm     = program.Variable("readTerm")
	varReadFloor    = program.Variable("readFloor")
	varConfirmed    = program.Variable("confirmed")
	varGrantedIndex = program.Variable("grantedIndex")
	varReadIndex    = program.Variable("readIndex")
)

var (
	roleFollower  = program.Constant("Follower")
	roleCandidate = program.Constant("Candidate")
	roleLeader    = program.Constant("Leader")
)
