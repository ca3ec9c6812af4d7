package check

import (
	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

const historyHelp = `Check a recorded history. By default, the check is for linearizability: every operation must appear to take effect
atomically between its call and its return. For transactions, the same guarantee is called strict serializability.

FILE is in Holdfast's JSON lines format, or is a history of Jepsen, Elle or Maelstrom (history.edn, history.txt,
jepsen.log, or their directory). - is standard input. docs/test-your-system/history-format.md describes the formats.

Models (--model) and their levels (--consistency; the default is strict-serializable, or linearizable):
  register   registers and transactions; also serializable, snapshot-isolation, read-committed, read-uncommitted
  counter    also eventual
  set        also eventual
  queue, lock, list, string
  bank       every read must show the same total (--total, --negative-balances)
  comments   no read may show an insert without the inserts that completed before it began
The workload names of Jepsen, elle-cli and Maelstrom work too, such as cas-register, list-append, rw-register,
long-fork, mutex and set-full. broadcast, g-set, g-counter and pn-counter default to eventual consistency.

Ctrl-C, SIGTERM and --timeout stop the check and print the verdict so far.

Exit codes: 0 pass, 10 violation, 11 unknown (a limit was reached, or the check was interrupted) or inconclusive
(nothing was acknowledged).`

const historyExamples = `  holdfast bench --ops all --keys 50 --duration 5s --record h.jsonl
  holdfast check history h.jsonl
  holdfast check history h.jsonl --pictures ./pictures   # an HTML page for each violation
  holdfast check history h.jsonl --report h.html         # one HTML page for the whole history
  holdfast check history store/append/latest --consistency snapshot-isolation
  holdfast check history store/queue/latest --model queue --timeout 5m
  holdfast check history store/bank/latest --model bank --total 100`

// HistoryCommand returns `check history FILE`.
func HistoryCommand(streams *style.Streams, format *style.Format) *cobra.Command {
	o := &historyOptions{}
	c := &cobra.Command{
		Use:     "history FILE",
		Short:   "Check a recorded history for linearizability or an isolation level",
		Long:    historyHelp,
		Example: historyExamples,
		Args:    exit.Args(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.validate(); err != nil {
				return err
			}
			f := &flow{streams: streams, format: *format, path: args[0], options: o}
			return f.run(c.Context())
		},
	}
	o.register(c)
	return c
}
