package datadir

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/wal"
)

// StartOptions specify how to start a node from its data.
type StartOptions struct {
	// Log must set Store, the store id for a newly created log, and may set size limits. The other
	// fields are filled in.
	Log wal.Options
	// OpenEngine opens the engine in a directory.
	OpenEngine func(dir string) (env.Engine, error)
	// NewNode makes the node.
	NewNode func(d *Data) (*node.Node, error)
	// WhyKeep is called if the data is damaged. It returns why the data must not be set aside, or ""
	// (HEALTH-7).
	WhyKeep func() string
}

// Data is a started node together with its log and engine.
type Data struct {
	Log      *wal.Log
	Recovery *wal.Recovery
	Engine   env.Engine
	Node     *node.Node
	// Start is how the node starts if its log is empty.
	Start node.Start
	// SetAside is the reason why data was set aside, now or earlier, if the node has not rejoined
	// since.
	SetAside string
}

// attempts limits how often one call of Start tries to open the data. If newly created files are
// damaged too, the disk is unusable.
const attempts = 2

// ErrKept is wrapped by the error of Start if the node cannot run with its damaged data, and may
// not give it up either.
var ErrKept = errors.New("the node keeps its damaged data")

// Start opens the log and the engine and starts the node. It sets damaged data aside if the other
// nodes can replace it, and otherwise runs with it if it can. The caller closes Data when the node
// is stopped.
func (d *Dir) Start(o StartOptions) (*Data, error) {
	for attempt := 1; ; attempt++ {
		data, err := d.start(&o)
		damage := err
		if err == nil {
			damage = data.Node.Damage()
		}
		if !IsDamage(damage) || attempt == attempts {
			return data, err
		}
		switch why := o.WhyKeep(); {
		case why != "" && err != nil:
			return nil, fmt.Errorf("%w, because %s. The damage: %w", ErrKept, why, err)
		case why != "":
			data.Node.KeepData(why)
			return data, nil
		case err == nil:
			_ = data.Close() // The damage may make that fail too.
		}
		if err := d.SetAside(damage.Error()); err != nil {
			return nil, err
		}
	}
}

// errLogReplaced means that the log was replaced. An old log may lack votes and acknowledgements
// that the node has sent since.
var errLogReplaced = errors.New("this is not the log that was begun when the data was set aside: somebody put another one, perhaps " +
	"an old copy, in its place")

// IsDamage reports whether err means that durable state has been lost.
func IsDamage(err error) bool {
	return node.IsDamage(err) || errors.Is(err, errLogReplaced)
}

func (d *Dir) start(o *StartOptions) (_ *Data, err error) {
	data := &Data{Start: node.StartAsIs}
	if len(d.id.InitialMembers) > 0 {
		data.Start = node.StartBootstrap
	}
	log := o.Log
	log.FS, log.Dir, log.Cluster, log.Node = d.files, d.WALPath(), d.id.Cluster, d.id.Node
	log.MustExist = d.mustHaveLog()
	if d.mark != nil {
		data.Start, data.SetAside = node.StartRejoin, d.mark.Reason
		if d.mark.Store == 0 { // record it before the log is created
			d.mark.Store = log.Store
			if err := WriteMark(d.files, d.path, *d.mark); err != nil {
				return nil, ioError(d.path, "mark", err)
			}
		}
		log.Store = d.mark.Store
	}
	if data.Log, data.Recovery, err = wal.Open(log); err != nil {
		return nil, err
	}
	if d.mark != nil && data.Recovery.Store != log.Store {
		err = fmt.Errorf("%w in %s", errLogReplaced, log.Dir)
	} else {
		err = d.startNode(o, data)
	}
	if err != nil {
		return nil, errors.Join(err, data.Close())
	}
	return data, nil
}

// mustHaveLog reports whether a log has existed, so that no new log may be created in its place.
func (d *Dir) mustHaveLog() bool { return d.state == stateReady && d.mark == nil }

func (d *Dir) startNode(o *StartOptions, data *Data) error {
	engine, err := o.OpenEngine(d.EnginePath())
	if err != nil {
		return err // the engine that was returned with the error is not usable
	}
	data.Engine = engine
	if data.Node, err = o.NewNode(data); err != nil {
		return err
	}
	if err := d.MarkReady(); err != nil {
		return err
	}
	if d.mark != nil && !data.Node.Rejoining() && data.Node.Remembers() {
		// The node has been readmitted and its log contains a replica, so it is an ordinary node
		// again. A node with an empty log might mistake itself for an initial member that has yet
		// to bootstrap.
		data.SetAside = ""
		return d.rejoined()
	}
	return nil
}

// Close closes the engine and the log.
func (d *Data) Close() error {
	var errs []error
	if d.Engine != nil {
		if err := d.Engine.Close(); err != nil {
			errs = append(errs, fmt.Errorf("closing the storage engine: %w", err))
		}
	}
	if d.Log != nil {
		if err := d.Log.Close(); err != nil {
			errs = append(errs, fmt.Errorf("closing the log: %w", err))
		}
	}
	return errors.Join(errs...)
}

// Failed is called with the error that made a node stop serving, before the node is closed. If the
// node has decided to give up its data, that is recorded for the next start.
func (d *Dir) Failed(reason error) error {
	if !errors.Is(reason, node.ErrDiscarded) {
		return nil
	}
	return d.begin(reason.Error())
}
