package checkertest

import (
	"fmt"
	"math/rand/v2"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
)

// Shape is what a simulated history is like.
type Shape struct {
	Operations, Clients int
	// Hide is the probability that a response omits its version, Lossy that an outcome becomes
	// unknown or failed, and Repeat that a value is written again.
	Hide, Lossy, Repeat float64
	// Plain leaves out conditional writes and deletes.
	Plain bool
	// Unversioned leaves out compare-and-sets by version.
	Unversioned bool
	// DeleteVersions makes deletes report their versions (subject to Hide), and Places makes them
	// report their log positions.
	DeleteVersions, Places bool
	// Logged makes every response report the log index at which it was decided. The version of a
	// write is then its index.
	Logged bool
	// Values, unless it is 0, is the number of values that all writes choose from.
	Values int
	// Blind makes half of the deletes conceal whether they found the key.
	Blind bool
}

// simulation is a correct register used at random: every operation takes effect at a random point
// between its call and its return.
type simulation struct {
	Shape
	rng     *rand.Rand
	rec     *history.Recorder
	value   string
	present bool
	version uint64
	index   uint64
	written []string
	pending []*request
	waiting int
}

type request struct {
	id     history.OpID
	in     history.Input
	result history.Result
	// done: took effect. fails: will not. lost: the client has given up.
	done, fails, lost bool
}

// Simulate returns a history of one key that is linearizable by construction.
func Simulate(rng *rand.Rand, of Shape) *history.History {
	s := &simulation{Shape: of, rng: rng, rec: history.NewRecorder(), index: 1}
	for s.rec.Len() < of.Operations || s.waiting > 0 {
		switch i := rng.IntN(3); {
		case i == 0 && s.rec.Len() < of.Operations && s.waiting < of.Clients:
			s.invoke()
		case len(s.pending) > 0 && i == 1:
			s.takeEffect(s.pending[rng.IntN(len(s.pending))])
		case len(s.pending) > 0:
			s.finish(rng.IntN(len(s.pending)))
		}
	}
	return s.rec.History(history.Header{Source: "test"})
}

func (s *simulation) invoke() {
	in := history.Input{Kind: history.Kind(1 + s.rng.IntN(6)), Key: "k"}
	if s.Plain {
		in.Kind = history.Kind(1 + s.rng.IntN(2))
	}
	if s.Unversioned && in.Kind == history.CASVersion {
		in.Kind = history.CASValue
	}
	if in.Kind.CarriesValue() {
		in.Value = fmt.Sprintf("v%d", s.rec.Len())
		if s.Values > 0 {
			in.Value = fmt.Sprint(s.rng.IntN(s.Values))
		}
		if len(s.written) > 0 && s.rng.Float64() < s.Repeat {
			in.Value = s.written[s.rng.IntN(len(s.written))]
		}
		s.written = append(s.written, in.Value)
	}
	switch in.Kind {
	case history.CASValue:
		in.ExpectValue = s.value
		if s.rng.IntN(3) == 0 {
			in.ExpectValue = s.written[s.rng.IntN(len(s.written))]
		}
	case history.CASVersion:
		in.ExpectVersion = max(1, s.version-uint64(s.rng.IntN(2))*min(s.version, 1))
	}
	p := &request{in: in, fails: s.rng.Float64() < s.Lossy/2}
	p.id = s.rec.Invoke(uint64(s.rng.IntN(4)), in, 0)
	s.pending = append(s.pending, p)
	s.waiting++
}

// takeEffect is the specification, written down plainly.
func (s *simulation) takeEffect(p *request) {
	if p.done || p.fails {
		return
	}
	p.done = true
	if s.Logged {
		if p.in.Kind != history.Get {
			s.index += 1 + uint64(s.rng.IntN(3)/2) // with gaps for the writes of other keys
		}
		p.result.Partition, p.result.Index = 1, s.index
	}
	holds := true
	switch p.in.Kind {
	case history.Get:
		p.result.Found, p.result.Value = s.present, s.value
		s.reportVersion(p, s.present)
		return
	case history.Erase:
		p.result.Found, holds = s.present, s.present
	case history.PutIfAbsent:
		holds = !s.present
	case history.CASValue:
		holds = s.present && s.value == p.in.ExpectValue
	case history.CASVersion:
		holds = s.present && s.version == p.in.ExpectVersion
	}
	if !holds {
		p.result.Found = s.present
		if p.in.Kind.Conditional() {
			p.result.Value = s.value
			s.reportVersion(p, s.present)
		}
		return
	}
	s.version += 1 + uint64(s.rng.IntN(3)/2)
	if s.Logged {
		s.version = s.index
	}
	s.value, s.present = p.in.Value, p.in.Kind != history.Erase
	p.result.Swapped = p.in.Kind.Conditional()
	s.reportVersion(p, s.present || s.DeleteVersions)
	if s.Places {
		p.result.Index = s.version
	}
}

func (s *simulation) reportVersion(p *request, has bool) {
	refused := p.in.Kind == history.CASVersion && !p.result.Swapped
	if has && (refused || s.rng.Float64() >= s.Hide) {
		p.result.Version = s.version
	}
}

func (s *simulation) finish(i int) {
	p := s.pending[i]
	switch {
	case p.lost:
		return // it may still take effect, at any time
	case p.fails:
		s.rec.Complete(p.id, history.Failed, history.Result{}, "refused", 0)
	case s.rng.Float64() < s.Lossy:
		s.rec.Complete(p.id, history.Unknown, history.Result{}, "timeout", 0)
		s.waiting--
		p.lost = true
		if s.rng.IntN(2) == 0 {
			return // stays under way
		}
		s.waiting++
	case !p.done:
		return
	case s.Blind && p.in.Kind == history.Erase && s.rng.IntN(2) == 0:
		s.rec.Complete(p.id, history.OK, history.Result{FoundUnknown: true}, "", 0)
	default:
		s.rec.Complete(p.id, history.OK, p.result, "", 0)
	}
	s.waiting--
	s.pending = append(s.pending[:i], s.pending[i+1:]...)
}

// Listing prints a history, but only if an assertion fails and formats its message.
func Listing(h *history.History) fmt.Stringer { return listing{h} }

type listing struct{ *history.History }

func (h listing) String() string {
	text := ""
	for i := range h.Operations {
		op := &h.Operations[i]
		text += fmt.Sprintf("%d (ID %d): [%d,%d] at %d: %s found %v\n",
			i, op.ID, op.Call, op.Return, op.Result.Index, linear.Describe(op), op.Result.Found)
	}
	return text
}
