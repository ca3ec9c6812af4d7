package keydialog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// mirror keeps a copy of some keys with a watch, as a cache would.
type mirror struct {
	request *storepb.WatchRequest
	// client has begun the watch under condition. node has its current stream, unless the Go client
	// chooses the nodes.
	client    *Client
	condition *dialog.Condition
	api       watchAPI
	node      int
	inbox     *dialog.Inbox[storepb.WatchResponse]
	synced    bool
	// events has the last event of each key, including deletions. old has the keys that existed at the
	// start and have had no event, if the watch has no initial state.
	events map[string]*storepb.Event
	old    map[string]Entry
	// beforeWithdrawal has the keys as they were when the watch last had its permissions.
	beforeWithdrawal map[string]Entry
	// partial is set if such a watch has been reset, after which it may lack keys without an event.
	partial bool
}

const maxMirrors = 6

// watch begins a watch, or resumes one at another node.
func (d *Dialog) watch(ctx context.Context) {
	if len(d.mirrors) == maxMirrors || len(d.mirrors) > 0 && d.OneIn(2) {
		m := dialog.Pick(d.Session, d.mirrors...)
		d.update(m)
		m.inbox.Close()
		d.open(ctx, m)
		return
	}
	m := dialog.AtTheEdge(d.Session, func() (*mirror, []dialog.Need) {
		m := &mirror{request: draw(d, &storepb.WatchRequest{}), client: d.Client, condition: d.Condition, events: map[string]*storepb.Event{}}
		if len(m.request.Keys) > 0 && d.OneIn(2) {
			m.request.Prefix = nil
		} else {
			m.request.Keys = nil
		}
		return m, m.ranges()
	})
	p := d.predict(m.request)
	m.api = watchInStore
	if len(p.errors) == 0 {
		m.api = dialog.Pick(d.Session, watchInStore, watchInKV, watchInGo)
	}
	p.Need(m.ranges()...)
	d.Checked("Watch", m.request)
	d.open(ctx, m)
	if want, fails := refusalOf(p); fails {
		defer m.inbox.Close()
		d.Await(ctx, func() error {
			if responses, err := m.inbox.Take(); len(responses) > 0 || !slices.Contains(want, status.Code(err)) {
				return fmt.Errorf("the watch {%v} must fail with %v, but returned %v (%v)", m.request, want, responses, err)
			}
			return nil
		})
		return
	}
	if !m.request.InitialState {
		m.old = maps.Clone(d.Keys.entries)
	}
	d.mirrors = append(d.mirrors, m)
	d.settleMirrors(ctx)
}

// refusalOf returns the codes with which a call must fail.
func refusalOf(p *prediction) (want []codes.Code, fails bool) {
	p.failIf(!p.Condition.Permits(p.Needs...), codes.PermissionDenied)
	return p.errors, len(p.errors) > 0
}

func (m *mirror) ranges() (all []dialog.Need) {
	for _, key := range m.request.Keys {
		all = append(all, dialog.Key(dialog.Read, string(key)))
	}
	if all == nil {
		all = append(all, dialog.Prefix(dialog.Read, string(m.request.Prefix)))
	}
	return all
}

func (m *mirror) watches(key string) bool {
	return slices.ContainsFunc(m.ranges(), func(r dialog.Need) bool { return r.Contains(key) })
}

// couldRead reports whether an event only has what its key had before the permission was withdrawn.
// A watch that is reset just then sends the state again, and that may already be on its way.
func (m *mirror) couldRead(e *storepb.Event) bool {
	before, existed := m.beforeWithdrawal[string(e.Key)]
	sameVersion := before.Version == 0 || before.Version == e.Version
	return existed && e.Kind == storepb.Event_PUT && string(e.Value) == before.Value && sameVersion
}

func (m *mirror) isWithdrawn() bool { return !m.condition.Permits(m.ranges()...) }

// open begins or resumes the watch at any node.
func (d *Dialog) open(ctx context.Context, m *mirror) {
	ctx, cancel := context.WithCancel(ctx)
	m.node = d.anyNode()
	at := m.node
	request := m.request
	s := d.Fork()
	m.inbox = dialog.Collect(cancel, func(add func(*storepb.WatchResponse)) error { return m.api(ctx, s, m.client, at, request, add) })
}

// watchAPI executes a watch until it fails, and passes its responses to add as those of Store.
type watchAPI func(ctx context.Context, s *dialog.Session, c *Client, node int, in *storepb.WatchRequest, add func(*storepb.WatchResponse)) error

func watchInStore(ctx context.Context, _ *dialog.Session, c *Client, node int, in *storepb.WatchRequest, add func(*storepb.WatchResponse)) error {
	stream, err := c.storeAt(node).Watch(ctx, in)
	for err == nil {
		var resp *storepb.WatchResponse
		if resp, err = stream.Recv(); err == nil {
			add(resp)
		}
	}
	return err
}

func (d *Dialog) closeMirrors(doomed func(*mirror) bool) {
	for _, m := range d.mirrors {
		if doomed(m) {
			m.inbox.Close()
		}
	}
	d.mirrors = slices.DeleteFunc(d.mirrors, doomed)
}

// update applies the responses that have arrived. It reports whether the watch has been denied
// after it had lost its permissions.
func (d *Dialog) update(m *mirror) (denied bool) {
	responses, err := m.inbox.Take()
	for _, resp := range responses {
		d.Checked("Watch", resp)
		for _, e := range resp.Events {
			if problem := d.apply(m, e); problem != nil {
				d.Violate("store/watch", "the watch {%v} received {%.300v}, but %v", m.request, e, problem)
			}
		}
		m.synced = resp.Synced
		if len(resp.ResumeToken) > 0 {
			m.request = &storepb.WatchRequest{Keys: m.request.Keys, Prefix: m.request.Prefix, InitialState: m.request.InitialState, ResumeToken: resp.ResumeToken}
			d.Checked("Watch", m.request)
		}
	}
	denied = m.isWithdrawn() && status.Code(err) == codes.PermissionDenied
	if err != nil && !denied {
		d.Violate("store/watch", "the watch {%v} has ended: %v", m.request, err)
	}
	return denied
}

func (d *Dialog) apply(m *mirror, e *storepb.Event) error {
	key := string(e.Key)
	switch last := m.events[key]; {
	case e.Kind == storepb.Event_SYNCED:
	case e.Kind == storepb.Event_RESET:
		maps.DeleteFunc(m.events, func(_ string, old *storepb.Event) bool { return old.Group == e.Group })
		m.partial = m.partial || !m.request.InitialState
	case !m.watches(key) || e.Kind == storepb.Event_KIND_UNSPECIFIED:
		return errors.New("it has not asked for that")
	case !m.condition.Permits(dialog.Key(dialog.Read, key)) && !m.couldRead(e):
		return errors.New("it has lost the permission for that key")
	case last != nil && (e.Version <= last.Version || e.Group != last.Group):
		return fmt.Errorf("the last event of that key was {%.300v}", last)
	default:
		m.events[key] = e
		delete(m.old, key)
	}
	return nil
}

// settleMirrors waits until each copy has the keys of the model.
func (d *Dialog) settleMirrors(ctx context.Context) {
	for _, m := range d.mirrors {
		d.Await(ctx, func() error {
			if d.update(m) {
				d.Count("calls that lost their permissions in dialogs", 1)
				return nil
			}
			if differences := d.differences(m); !m.synced || len(differences) > 0 {
				return fmt.Errorf("the watch {%v} is synced (%t), and differs from the model in %.1000s", m.request, m.synced, strings.Join(differences, ", "))
			}
			return nil
		})
	}
}

func (d *Dialog) differences(m *mirror) (all []string) {
	keys := slices.Concat(d.Keys.All(), slices.Collect(maps.Keys(m.events)), slices.Collect(maps.Keys(m.old)))
	for _, key := range slices.Compact(slices.Sorted(slices.Values(keys))) {
		want, exists := d.Keys.Get(key)
		old, isOld := m.old[key]
		var same bool
		switch e := m.events[key]; {
		case !m.watches(key):
			same = true
		case e != nil:
			same = (e.Kind == storepb.Event_PUT) == exists && string(e.Value) == want.Value && (want.Version == 0 || want.Version == e.Version)
		default:
			same = isOld && old.written == want.written || m.partial
		}
		if !same {
			all = append(all, fmt.Sprintf("%q, which has {%.100v} after the event {%.100v}", key, want, m.events[key]))
		}
	}
	return all
}
