package cluster

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// restartDelay is the time between an expected exit and the next start.
const restartDelay = time.Second

// startNote marks the later starts in the log of a node.
const startNote = "start number"

// expects reports whether Config.ExpectedExits covers an exit.
func (c *Cluster) expects(exit process.Exit) bool {
	// What an earlier life has printed excuses nothing.
	output := exit.Output[max(0, strings.LastIndex(exit.Output, startNote)):]
	return slices.ContainsFunc(c.cfg.ExpectedExits, func(text string) bool {
		return text == exit.Status || strings.Contains(output, text)
	})
}

// supervise starts a node again after an expected exit, unless it has been started meanwhile.
func (c *Cluster) supervise(n *node, start int) {
	if !sleep.For(c.closing, restartDelay) {
		return
	}
	_ = c.act(n.ID, "starting", func(n *node) error { // The cluster may be closed by now.
		if n.starts != start {
			return nil
		}
		if err := c.start(n, true); err != nil {
			n.log.Note("cannot start the node again: %v", err)
		}
		return nil
	})
}
