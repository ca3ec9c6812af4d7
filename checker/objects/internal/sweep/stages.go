package sweep

import (
	"errors"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
)

const (
	stageLength = 1024
	// firstPatience is the number of steps without progress after which the first attempt at a
	// stage fails. It doubles with every other attempt.
	firstPatience = 6000
	// refuteEvery is the number of failed attempts after which the search looks for a refutation.
	refuteEvery = 4
)

var errReplay = errors.New("the order that the search found failed its replay, which is a bug in the checker")

// checkpoint is the state in which a stage begins, with the lengths of the logs that lead to it.
type checkpoint struct {
	state
	order, changes int
}

// stages takes a search through a long history.
type stages struct {
	*search
	checkpoints []checkpoint
	// goal is the number of operations that the current stage must deal with, and furthest the
	// highest number that a failed stage has reached.
	goal, furthest int32
}

func (s *stages) last() *checkpoint { return &s.checkpoints[len(s.checkpoints)-1] }

// decide runs one stage after the other, and deals with the stages that fail.
func decide(p *problem, l *limits) Result {
	s := &stages{search: newSearch(p, l), goal: l.stage}
	s.checkpoints = []checkpoint{s.begin()}
	for l.budget.Err() == nil {
		patience := int64(firstPatience) << min(s.attempt/2, 32)
		switch outcome := s.run(&s.last().state, s.goal, patience); {
		case outcome == reached && s.finished():
			s.commit(math.MaxInt32)
			if s.replay() {
				return Result{Decided: true}
			}
			l.budget.Stop(errReplay)
		case outcome == reached:
			s.proceed()
		case outcome == exhausted && len(s.checkpoints) == 1:
			return Result{Decided: true, Core: explain(p, s.obstacle(), l)}
		default:
			if outcome == full || s.attempt%refuteEvery == refuteEvery-1 {
				if core := refute(p, s.obstacle(), patience, l); core != nil {
					return Result{Decided: true, Core: core}
				}
			}
			if outcome == full {
				l.budget.Stop(budget.ErrMemory)
			}
			s.retreat(outcome == exhausted)
		}
	}
	return Result{}
}

// proceed prepares the next stage. It searches the end of the path again, because later reads may
// contradict it.
func (s *stages) proceed() {
	s.checkpoints = append(s.checkpoints, s.commit(s.goal-s.stage/8))
	if s.goal > s.furthest+s.stage/32 {
		s.attempt = 0
	}
	s.goal += s.stage
}

// retreat prepares another attempt after a failure. Each attempt starts further from the obstacle,
// so that the search eventually starts at the beginning and becomes exhaustive.
func (s *stages) retreat(hopeless bool) {
	progress := s.nodes[s.best].done()
	s.attempt++
	if progress > s.furthest+s.stage/32 {
		s.attempt = 1
	}
	s.furthest = max(s.furthest, progress)
	start := progress - s.attempt*(1+s.stage/10)
	if hopeless {
		start = min(start, s.last().done()-1)
	}
	s.load(s.best)
	s.model.reconsider(s.search)
	if start > s.last().done() {
		s.checkpoints = append(s.checkpoints, s.commit(start))
	}
	s.trail.seek(0)
	for len(s.checkpoints) > 1 && (s.last().done() > start || s.model.regrets()) {
		s.checkpoints = s.checkpoints[:len(s.checkpoints)-1]
		s.rewind(s.last())
	}
	s.goal = max(s.goal, start+s.stage)
}

// finished reports whether the best node has dealt with all operations.
func (s *search) finished() bool { return int(s.nodes[s.best].done()) == len(s.ops) }

// commit accepts the path to the best node, as far as it has dealt with at most done operations.
func (s *search) commit(done int32) checkpoint {
	end := s.best
	for end > 0 && s.nodes[end].done() > done {
		end = s.nodes[end].parent
	}
	from := len(s.order)
	for i := end; i > 0; i = s.nodes[i].parent {
		for at := s.nodes[i].placed.to - 1; at >= s.nodes[i].placed.from; at-- {
			s.order = append(s.order, s.placed[at])
		}
	}
	slices.Reverse(s.order[from:])
	s.load(end)
	s.trail.between(0, s.version)
	s.changes = append(s.changes, s.trail.redo...)
	return s.checkpoint()
}

// rewind takes back what was committed after a checkpoint. The trail must be at version 0.
func (s *search) rewind(to *checkpoint) {
	for _, c := range slices.Backward(s.changes[to.changes:]) {
		s.model.change(c.key, -c.delta)
	}
	s.order, s.changes = s.order[:to.order], s.changes[:to.changes]
}
