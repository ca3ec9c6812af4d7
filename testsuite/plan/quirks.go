package plan

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// Quirks are rare behaviours that the interfaces of kv/env permit, like FoundationDB's buggify, but
// outside the production code. All but the first two are probabilities for each occasion, until
// HealAt.
type Quirks struct {
	// Crowd is the maximum number of queued inputs in a turn of a node's loop (0: one). LoopBusy is
	// how long each turn takes, so that inputs queue.
	Crowd    int           `json:"crowd,omitempty"`
	LoopBusy time.Duration `json:"loop_busy,omitempty"`
	// SpareTick adds an early tick, LateTick delays one by up to half an election timeout.
	SpareTick float64 `json:"spare_tick,omitempty"`
	LateTick  float64 `json:"late_tick,omitempty"`
	// LateDone delays the completion of a job by up to an election timeout.
	LateDone float64 `json:"late_done,omitempty"`
	// FullQueue drops a message and what follows on its channel for up to half an election timeout,
	// like a transport with a full queue.
	FullQueue float64 `json:"full_queue,omitempty"`
	// Refusal is the chance that another node learns of the end of a node's process (ENV-6), within
	// an election timeout. FalseRefusal is the chance of a false report with each message between
	// nodes.
	Refusal      float64 `json:"refusal,omitempty"`
	FalseRefusal float64 `json:"false_refusal,omitempty"`
	// Echo is the chance that a message of Raft or of a Raft snapshot is followed by a copy of an
	// old one on the same link, which may be from an earlier term or an earlier run of the sender.
	Echo float64 `json:"echo,omitempty"`
	// Straggler is the chance that, for a while, all Raft messages of one type on one link are
	// delayed by two to eight election timeouts. Appends, heartbeats and their responses are
	// exempt.
	// The chance is three times as high for MsgTimeoutNow.
	Straggler float64 `json:"straggler,omitempty"`
	// SlowFetch is the chance that a read of old entries from the log waits for up to eight
	// election timeouts.
	SlowFetch float64 `json:"slow_fetch,omitempty"`
}

const (
	maxLoopBusy = 10 * time.Millisecond
	maxCrowd    = 1 << 16
)

// drawQuirks gives half of the plans some.
func (p *Plan) drawQuirks(s *rand.Rand) {
	q := Quirks{
		Crowd: Pick(s, 0, 2, 8, 64), LoopBusy: Pick(s, 0, 20*time.Microsecond, 200*time.Microsecond, time.Millisecond),
		SpareTick: Pick(s, 0, 0, 0.01, 0.2), LateTick: Pick(s, 0, 0, 0.01, 0.1),
		LateDone: Pick(s, 0, 0, 0.005, 0.05), FullQueue: Pick(s, 0, 0, 0.0005, 0.005),
	}
	if s.IntN(2) == 0 {
		p.Quirks = q
		p.Quirks.Echo, p.Quirks.Straggler = Pick(s, 0, 0, 0.005, 0.05), Pick(s, 0, 0, 0.1, 0.3)
		p.Quirks.SlowFetch = Pick(s, 0, 0, 0.005, 0.05)
	}
}

// drawRefusals gives most plans reports of refused connections, since they are usual, and some
// plans false ones.
func (p *Plan) drawRefusals(s *rand.Rand) {
	p.Quirks.Refusal, p.Quirks.FalseRefusal = Pick(s, 0, 0.5, 1, 1), Pick(s, 0, 0, 0.001, 0.02)
}

func (q *Quirks) check() error {
	for _, chance := range []float64{q.SpareTick, q.LateTick, q.LateDone, q.FullQueue, q.Refusal, q.FalseRefusal, q.Echo, q.Straggler, q.SlowFetch} {
		if !(chance >= 0 && chance <= 1) {
			return fmt.Errorf("plan: quirks: %v is no probability", chance)
		}
	}
	if q.Crowd < 0 || q.Crowd > maxCrowd || q.LoopBusy < 0 || q.LoopBusy > maxLoopBusy {
		return fmt.Errorf("plan: quirks: crowd is 0 to %d, loop_busy up to %v", maxCrowd, maxLoopBusy)
	}
	return nil
}
