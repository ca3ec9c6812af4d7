package protocol

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// Request is the body of a request. Its type says which fields are set.
type Request struct {
	Type string `json:"type"`
	// Address is the host:port of the client's node, in the request init.
	Address string `json:"address"`
	Key     string `json:"key"`
	Element int64  `json:"element"`
	Value   int64  `json:"value"`
	// Invalid asks for a write that the server must refuse.
	Invalid bool `json:"invalid"`
	// Txn has the steps of a transaction, each with a function, a key and a value.
	Txn [][3]any `json:"txn"`
}

// Reply has the fields of a reply other than its type.
type Reply map[string]any

// The error codes of the protocol that these programs use.
const (
	codeUnknown = 13
	codeAborted = 14
)

var errAborted = errors.New("aborted")

// Aborted marks the error of a request that has certainly not taken effect.
func Aborted(err error) error { return fmt.Errorf("%w: %w", errAborted, err) }

// Serve passes each request to handle, until the input ends.
func Serve(in io.Reader, out io.Writer, handle func(Request) (Reply, error)) error {
	requests, replies := json.NewDecoder(in), json.NewEncoder(out)
	requests.UseNumber()
	for {
		var message struct{ Body Request }
		if err := requests.Decode(&message); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("reading a request: %w", err)
		}
		reply, err := handle(message.Body)
		switch {
		case errors.Is(err, errAborted):
			reply = Reply{"type": "error", "code": codeAborted, "text": err.Error()}
		case err != nil:
			reply = Reply{"type": "error", "code": codeUnknown, "text": err.Error()}
		case reply == nil:
			reply = Reply{"type": message.Body.Type + "_ok"}
		default:
			reply["type"] = message.Body.Type + "_ok"
		}
		if err := replies.Encode(reply); err != nil {
			return err
		}
	}
}
