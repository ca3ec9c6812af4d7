package keyops

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

// EventJSON is the JSON output of a watch event.
type EventJSON struct {
	Event     string      `json:"event"`
	Partition int         `json:"partition,omitempty"`
	Key       *style.Blob `json:"key,omitempty"`
	Value     *style.Blob `json:"value,omitempty"`
	Version   uint64      `json:"version,omitempty"`
}

// eventNames are the names of events in the output.
var eventNames = map[client.EventKind]string{
	client.EventPut: "put", client.EventDelete: "delete", client.EventReset: "reset", client.EventSynced: "synced",
}

const (
	// maxShownBytes bounds the memory for the keys that an EventPrinter remembers. Each key costs
	// its length and shownOverhead.
	maxShownBytes = 32 << 20
	shownOverhead = 64
)

// EventPrinter prints the events of one watch.
//
// JSON has a line for every event. Text has only lines of put and delete, so the printer announces
// a reset on the error stream, and prints a delete for each key that it has shown and that is
// missing from the new state.
type EventPrinter struct {
	streams *style.Streams
	json    bool
	// initialState is set if the first reset of each partition is the state that the user asked
	// for.
	initialState bool
	partitions   map[int]*shownPartition
	shownBytes   int
}

// shownPartition is what an EventPrinter has shown of one partition.
type shownPartition struct {
	wasReset bool
	// keys has the keys that were last shown with a value. During a reset, a key is false until it
	// appears in the new state.
	keys map[string]bool
}

// NewEventPrinter returns a printer for the watch with this spec.
func NewEventPrinter(streams *style.Streams, format style.Format, spec client.WatchSpec) *EventPrinter {
	return &EventPrinter{
		streams: streams, json: format == style.JSON, initialState: spec.State && len(spec.Token) == 0,
		partitions: map[int]*shownPartition{},
	}
}

// Print prints the next events.
func (p *EventPrinter) Print(events []client.Event) error {
	show := p.showText
	if p.json {
		show = p.showJSON
	}
	for i := range events {
		if err := show(&events[i]); err != nil {
			return err
		}
	}
	return nil
}

func (p *EventPrinter) showJSON(e *client.Event) error {
	out := EventJSON{Event: eventNames[e.Kind], Partition: e.Partition, Version: e.Version}
	key, value := style.Blob(e.Key), style.Blob(e.Value)
	switch e.Kind {
	case client.EventPut:
		out.Key, out.Value = &key, &value
	case client.EventDelete:
		out.Key = &key
	}
	line, err := style.Marshal(out)
	if err == nil {
		_, err = p.streams.Out.Write(append(line, '\n'))
	}
	return err
}

func (p *EventPrinter) showText(e *client.Event) error {
	shown := p.partitions[e.Partition]
	if shown == nil {
		shown = &shownPartition{keys: map[string]bool{}}
		p.partitions[e.Partition] = shown
	}
	switch e.Kind {
	case client.EventPut:
		p.remember(shown, string(e.Key))
		return p.line(e.Kind, Line(e.Key, e.Value, p.streams.OutTerminal))
	case client.EventDelete:
		return p.showDelete(shown, string(e.Key))
	case client.EventReset:
		if shown.wasReset || !p.initialState {
			p.streams.Talk("some changes are not known any more: the current keys of partition %d follow, and all other keys were deleted", e.Partition)
		}
		shown.wasReset = true
		for key := range shown.keys {
			shown.keys[key] = false
		}
	case client.EventSynced:
		for _, key := range slices.Sorted(maps.Keys(shown.keys)) {
			if shown.keys[key] {
				continue
			}
			if err := p.showDelete(shown, key); err != nil {
				return err
			}
		}
	}
	return nil
}

// remember records that a key exists, unless the printer has no room for another key.
func (p *EventPrinter) remember(shown *shownPartition, key string) {
	if _, known := shown.keys[key]; !known {
		if p.shownBytes >= maxShownBytes {
			return
		}
		p.shownBytes += len(key) + shownOverhead
	}
	shown.keys[key] = true
}

func (p *EventPrinter) showDelete(shown *shownPartition, key string) error {
	if _, known := shown.keys[key]; known {
		delete(shown.keys, key)
		p.shownBytes -= len(key) + shownOverhead
	}
	return p.line(client.EventDelete, style.Line([]byte(key)))
}

func (p *EventPrinter) line(kind client.EventKind, text string) error {
	_, err := fmt.Fprintf(p.streams.Out, "%s\t%s\n", eventNames[kind], text)
	return err
}
