package nemesis

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/internal/suggest"
)

// These limits keep sums of durations from overflowing.
const (
	maxFaults   = 1000
	maxDuration = 30 * 24 * time.Hour
	maxOffset   = 10 * 365 * 24 * time.Hour
)

const maxBurstRate = 100_000

// Validate returns the first mistake in the plan, as a *driver.SettingError.
func (p Plan) Validate() error {
	switch {
	case p.Nodes < 1:
		return driver.Settingf("nodes", "a cluster needs at least one node")
	case p.Tolerates < 0 || p.Tolerates > p.Nodes:
		return driver.Settingf("tolerates", "tolerates must be between 0 and the number of nodes, %d", p.Nodes)
	case p.For == 0:
		return driver.Settingf("for", "the run needs a duration, such as 20s")
	case len(p.Faults) > maxFaults && p.Script == nil:
		return driver.Settingf("faults", "at most %d faults can be listed; each one is repeated anyway", maxFaults)
	}
	if err := checkDuration("for", p.For); err != nil {
		return err
	}
	if err := checkDuration("quiet", p.Quiet); err != nil {
		return err
	}
	if err := checkDuration("patience", p.Patience); err != nil {
		return err
	}
	for i, f := range p.Faults {
		err := p.validateFault(f)
		if err == nil && p.Script != nil {
			err = p.validateScriptStep(i)
		}
		if err != nil {
			return p.Within(err, i)
		}
	}
	if p.Script != nil {
		return nil
	}
	if needed := p.needed(); p.For < needed {
		return driver.Settingf("for", "%v is too short to inject each fault once, with a quiet period before it: "+
			"the run needs at least %v", p.For, needed)
	}
	return nil
}

// Within places an error below the setting of Faults[i]. It returns nil for nil.
func (p Plan) Within(err error, i int) error {
	if p.Script != nil {
		return driver.Within(err, "script", strconv.Itoa(i))
	}
	return driver.Within(err, "faults", strconv.Itoa(i))
}

// checkDuration checks a setting for which 0 selects the default.
func checkDuration(field string, d time.Duration) error {
	if d != 0 && (d < time.Millisecond || d > maxDuration) {
		return driver.Settingf(field, "%s must be between 1ms and %dh, but is %v", field, maxDuration/time.Hour, d)
	}
	return nil
}

func (p Plan) validateFault(f Fault) error {
	if !slices.Contains(Kinds(), f.Kind) {
		var names []string
		for _, k := range Kinds() {
			names = append(names, string(k))
		}
		if f.Kind == "" {
			return driver.Settingf("kind", "a fault needs a kind: use %s", suggest.OneOf(names))
		}
		return driver.Within(suggest.Unknown("fault", string(f.Kind), names), "kind")
	}
	if err := checkDuration("for", f.For); err != nil {
		return err
	}
	switch {
	case f.Delay != 0 && f.Kind != Delay && f.Kind != SlowSync:
		return driver.Settingf("delay", "only the faults %q and %q have a delay; to set the duration of %q, use for", Delay, SlowSync, f.Kind)
	case f.Bandwidth != "" && f.Kind != Throttle:
		return driver.Settingf("bandwidth", "only the fault %q has a bandwidth", Throttle)
	case f.Rate != 0 && f.Kind != Burst:
		return driver.Settingf("rate", "only the fault %q has a rate", Burst)
	case f.Rate != 0 && !(f.Rate >= 1 && f.Rate <= maxBurstRate):
		return driver.Settingf("rate", "rate must be between 1 and %d writes per second, but is %v", maxBurstRate, f.Rate)
	case f.Kind == Burst && f.Nodes != "":
		return driver.Settingf("nodes", "a burst is spread over all nodes, so it takes no nodes")
	case f.Offset != 0 && f.Kind != Clock:
		return driver.Settingf("offset", "only the fault %q has an offset", Clock)
	case f.Offset.Abs() > maxOffset:
		return driver.Settingf("offset", "offset must be within %dh of the true time, but is %v", maxOffset/time.Hour, f.Offset)
	case f.Kind == PauseClient && f.Nodes != "":
		return driver.Settingf("nodes", "%s pauses a client, so it takes no nodes", f.Kind)
	case f.Kind == Partition && p.Nodes < 2:
		return errors.New("a partition needs at least 2 nodes; to make a single node unreachable, use pause")
	case f.Kind.Damages() && f.Nodes == "" && p.Tolerates == 0:
		return fmt.Errorf("%s destroys a node's data, but the cluster tolerates the loss of no node: "+
			"raise tolerates, or choose the nodes, as in {kind: %s, nodes: one}", f.Kind, f.Kind)
	}
	if err := checkDuration("delay", f.Delay); err != nil {
		return err
	}
	if _, err := ParseBandwidth(cmp.Or(f.Bandwidth, defaultBandwidth)); err != nil {
		return driver.Within(err, "bandwidth")
	}
	_, err := p.selections(f)
	return cmp.Or(driver.Within(err, "nodes"), validateMode(f), validateCommands(f))
}

func validateMode(f Fault) error {
	switch modes := f.Kind.modes(); {
	case f.Mode == "":
	case modes == nil:
		return driver.Settingf("mode", "the fault %s has no modes", f.Kind)
	case !slices.Contains(modes, f.Mode):
		return driver.Within(suggest.Unknown("mode", f.Mode, modes), "mode")
	case f.Kind.Crashes() && f.Mode != modeOnce && (f.Before != "" || f.After != ""):
		return driver.Settingf("mode", "a crash with commands before or after it happens only once")
	case (f.Mode == modeInbound || f.Mode == modeOutbound) && f.Nodes == string(all):
		return driver.Settingf("mode", "a one-way partition has two sides, so it cannot select all nodes")
	}
	return nil
}

func validateCommands(f Fault) error {
	_, badPattern := filepath.Match(f.Files, "")
	switch hasCommand := f.Run != "" || f.Undo != ""; {
	case f.Kind == Command && f.Run == "" && f.Action == nil:
		return errors.New(`the fault command needs the setting run, as in {kind: command, run: "myctl --server {client} compact"}`)
	case f.Kind != Command && (hasCommand || f.Action != nil):
		return fmt.Errorf("only the fault %q has run and undo; for commands around %q, use before and after", Command, f.Kind)
	case hasCommand && f.Action != nil:
		return errors.New("a fault has either commands or an Action")
	case f.Kind.affectsClients() && (f.Before != "" || f.After != ""):
		return fmt.Errorf("before and after run for the selected nodes, but %s selects none", f.Kind)
	case f.Start != "" && f.Kind != Stop:
		return driver.Settingf("start", "only the fault %q starts a node with another command", Stop)
	case f.Files != "" && f.Kind != Corrupt:
		return driver.Settingf("files", "only the fault %q has files", Corrupt)
	case badPattern != nil:
		return driver.Settingf("files", "%.64q is not a pattern such as *.wal", f.Files)
	}
	return nil
}

// Check returns a *driver.SettingError if a fault of the plan needs a part that the target lacks.
func (p Plan) Check(t Target) error {
	for i, f := range p.Faults {
		var lacks string
		switch {
		case f.Kind.affectsLinks() && t.Network == nil:
			lacks = "its network is not under the control of the test"
		case f.Kind.CutsPower() && t.Power == nil, f.Kind.failsDisk() && t.DiskErrors == nil, f.Kind.delaysSyncs() && t.Syncs == nil:
			lacks = "the syncs of its nodes are not tracked"
		case f.Kind == Clock && t.Clocks == nil:
			lacks = "its clocks are not under the control of the test"
		case f.Kind.Damages() && t.Disks == nil:
			lacks = "its nodes have no data directories"
		case f.Kind == PauseClient && t.Clients == nil:
			lacks = "its clients cannot be paused"
		case (f.Kind == Command || f.Kind == Stop || f.Before != "" || f.After != "") && t.Operator == nil:
			lacks = "it cannot run commands"
		case f.Kind == Burst && t.Load == nil:
			lacks = "it has no steady load"
		case !f.Kind.affectsClients() && !f.Kind.affectsLinks() && t.Nodes == nil:
			lacks = "its processes are not under the control of the test"
		case f.Nodes == string(leader) && t.Leader == nil && !p.Reactive:
			lacks = "its leader cannot be determined"
		default:
			continue
		}
		return p.Within(fmt.Errorf("%s cannot be applied to this system: %s", f.Kind, lacks), i)
	}
	return nil
}
