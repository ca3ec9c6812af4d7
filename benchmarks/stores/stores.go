package stores

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/holdfastdb/holdfast/benchmarks/measure"
)

// ServeWord is the first argument of this program when it is to call Serve with the others.
const ServeWord = "serve"

// All are the stores that can be measured. program is the path of the program holdfast.
func All(program string) []measure.Store {
	return []measure.Store{
		holdfast("holdfast", program, 16),
		holdfast("holdfast-1", program, 1),
		holdfast("holdfast-256", program, 256),
		holdfast("holdfast-spread", program, 16, "--spread-leaders"),
		throughStoreService(holdfast("holdfast-grpc", program, 16)),
		throughEtcdAPI(holdfast("holdfast-etcd", program, 16)),
		{Name: "etcd", Command: serveCommand("etcd"), Open: openEtcd},
		{
			Name: "nats", Command: serveCommand("nats"), Open: openNATS,
			GetNote: "not linearizable",
		},
	}
}

// Baseline is another version of Holdfast with default settings. Its clients are today's.
func Baseline(program string) measure.Store { return holdfast(measure.Baseline, program, 16) }

// serveCommand is the command of an embedded server.
func serveCommand(store string) func(measure.Node) []string {
	return func(n measure.Node) []string {
		node, _ := json.Marshal(n) // has only text and numbers
		return []string{"/proc/self/exe", ServeWord, store, string(node)}
	}
}

// Serve is an embedded server, until it fails. args are the store and the node.
func Serve(args []string) error {
	if len(args) != 2 {
		return errors.New("serve is not for people: it is how this program starts servers")
	}
	var n measure.Node
	if err := json.Unmarshal([]byte(args[1]), &n); err != nil {
		return fmt.Errorf("reading the node: %w", err)
	}
	if err := os.MkdirAll(n.Dir, 0o700); err != nil {
		return err
	}
	switch args[0] {
	case "etcd":
		return serveEtcd(n)
	case "nats":
		return serveNATS(n)
	}
	return fmt.Errorf("there is no embedded store %q", args[0])
}
