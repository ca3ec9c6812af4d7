package measure

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// reference is the store that the others are compared with.
const reference = "holdfast"

// etcdPort replaces reference where only etcd's API is measured.
const etcdPort = "holdfast-etcd"

// column shows one figure of each store.
type column struct {
	head string
	// value is the name of the figure.
	value string
	// share is the quantile to show; 0 asks for all values.
	share float64
	// ratio shows the figure of the reference divided by that of the store.
	ratio bool
}

// columnsOf has the columns for everything that is measured. The first one is the main figure.
var columnsOf = map[string][]column{
	put: workloadColumns("puts/s"),
	get: workloadColumns("gets/s"),
	Txn: workloadColumns("transactions/s"),

	pipelinedPut: workloadColumns("puts/s"),
	pipelinedGet: workloadColumns("gets/s"),
	limiterOnOne: limiterColumns,
	limiterOnAll: limiterColumns,

	Failover: {
		{"median ms", downMillis, 0.5, true},
		{"p99 ms", downMillis, 0.99, false},
		{"led by the killed server", ledShare, 0.5, false},
		{"all, ms", downMillis, 0, false},
	},
	Overload: {
		{"share of the peak", goodputShare, 0.5, false},
		{"puts/s in time", putsPerSecond, 0.5, false},
		{"peak puts/s", peakPerSecond, 0.5, false},
		{"offered ×", offeredRatio, 0.5, false},
		{"CPU in use", busyShare, 0.5, false},
	},
	Growth: {
		{"memory MB", memoryMB, 0.5, true},
		{"disk MB", diskMB, 0.5, true},
		{"restart ms", startMillis, 0.5, true},
		{"puts/s", putsPerSecond, 0.5, true},
		{"gets/s", getsPerSecond, 0.5, true},
	},
	Size: {
		{"puts/s ×", putRate, 0.5, false},
		{"gets/s ×", getRate, 0.5, false},
		{"memory MB", memoryMB, 0.5, false},
		{"disk MB", diskMB, 0.5, false},
	},
	Backup: {
		{"backup s", backupSeconds, 0.5, true},
		{"MiB/s", backupRate, 0.5, false},
		{"backup under load s", busyBackupSeconds, 0.5, true},
		{"puts/s meanwhile ×", putRate, 0.5, false},
		{"p99 meanwhile ×", p99Ratio, 0.5, false},
		{"restore s", restoreSeconds, 0.5, true},
	},
	Watch: {
		{"memory MB", memoryMB, 0.5, false},
		{"server CPU of other puts ×", othersCPU, 0.5, false},
		{"other puts/s ×", othersRate, 0.5, false},
		{"server CPU of watched puts ×", watchedCPU, 0.5, false},
		{"watched puts/s ×", watchedRate, 0.5, false},
		{"get ms", getMillis, 0.5, false},
		{"put ms", putMillis, 0.5, false},
		{"event ms", eventMillis, 0.5, false},
	},
}

// limiterColumns show the failures of the worst round.
var limiterColumns = slices.Insert(workloadColumns("calls/s"), 1, column{"failed calls", failedCalls, 1, false})

func workloadColumns(perSecond string) []column {
	return []column{
		{perSecond, opsPerSecond, 0.5, true},
		{"server CPU µs", serverMicros, 0.5, true},
		{"client CPU µs", clientMicros, 0.5, true},
		{"disk flushes", flushesPerOp, 0.5, false},
		{"p50 ms", medianMillis, 0.5, false},
		{"p99 ms", p99Millis, 0.5, false},
		{"CPU of others", otherShare, 0.5, false},
	}
}

// cell shows the figure of one store.
func (c column) cell(results, references []Result) string {
	found := values(results, c.value)
	if len(found) == 0 {
		return "–"
	}
	if c.share == 0 {
		var all []string
		for _, v := range found {
			all = append(all, number(v))
		}
		return strings.Join(all, " ")
	}
	if c.value == failedCalls {
		return thousands(int(quantile(found, c.share)))
	}
	compared := comparisons(references, results, c.value)
	if !c.ratio || len(compared) == 0 || results[0].Store == references[0].Store {
		return number(quantile(found, c.share))
	}
	// Both figures come from one round, so that the ratio follows from them.
	round := quantile(compared, c.share)
	return fmt.Sprintf("%s ÷ %s = %s", number(round.reference), number(round.other), number(round.ratio()))
}

// group is results that belong together, in the order in which their names appeared.
type group struct {
	name    string
	results []Result
}

func groupBy(results []Result, name func(Result) string) []group {
	var groups []group
	for _, r := range results {
		i := slices.IndexFunc(groups, func(g group) bool { return g.name == name(r) })
		if i < 0 {
			i = len(groups)
			groups = append(groups, group{name: name(r)})
		}
		groups[i].results = append(groups[i].results, r)
	}
	return groups
}

// Tables returns Markdown with a table for each measurement, in the order of the results.
func Tables(results []Result) string {
	var out strings.Builder
	for _, table := range groupBy(results, Result.title) {
		rows := storeRows
		if appsOf[table.results[0].Measured] != nil {
			rows = appRows
		}
		fmt.Fprintf(&out, "\n%s:\n\n", table.name)
		writeTable(&out, rows(table.results))
	}
	return out.String()
}

// referencesIn returns the results that the others are compared with.
func referencesIn(results []Result) []Result {
	store := reference
	if !slices.ContainsFunc(results, func(r Result) bool { return r.Store == reference }) {
		store = etcdPort
	}
	return slices.DeleteFunc(slices.Clone(results), func(r Result) bool { return r.Store != store })
}

// storeRows returns a table with a row for each store.
func storeRows(results []Result) [][]string {
	columns := columnsOf[results[0].Measured]
	rows := [][]string{{""}}
	for _, c := range columns {
		rows[0] = append(rows[0], c.head)
	}
	references := referencesIn(results)
	for _, store := range groupBy(results, Result.row) {
		row := []string{store.name}
		for _, c := range columns {
			row = append(row, c.cell(store.results, references))
		}
		rows = append(rows, row)
	}
	return rows
}

// mainColumn returns the column of the result's main figure, which is empty if the measurement is
// unknown.
func (r Result) mainColumn() column {
	if a, ok := r.app(); ok {
		return column{head: a.figure, value: a.figure}
	}
	if columns := columnsOf[r.Measured]; len(columns) > 0 {
		return columns[0]
	}
	return column{}
}

// title names what the results in one table have in common.
func (r Result) title() string {
	title := r.Measured
	if r.Measured == Apps {
		title += "; for puts, gets and memory"
	}
	if r.Clients > 0 {
		title += fmt.Sprintf(", %d clients", r.Clients)
	}
	if r.Keys > 0 && r.Measured != Growth {
		title += fmt.Sprintf(", %s keys", thousands(r.Keys))
	}
	if r.Measured == limiterOnOne || r.Measured == limiterOnAll {
		return title
	}
	return fmt.Sprintf("%s, values of %s B", title, thousands(r.ValueSize))
}

// measurement names the workload, or else the table.
func (r Result) measurement() string { return cmp.Or(r.Workload, r.title()) }

// row names what the results in one row have in common.
func (r Result) row() string {
	row := r.Store
	if r.Note != "" {
		row += " (" + r.Note + ")"
	}
	if r.Measured == Growth {
		row += fmt.Sprintf(", %s keys", thousands(r.Keys))
	}
	return row
}

// String is for progress messages.
func (r Result) String() string {
	first := r.mainColumn()
	return fmt.Sprintf("%s: %s: %s %s", r.row(), r.measurement(), number(r.Values[first.value]), first.head)
}

// writeTable aligns the columns, so that the Markdown can be read as it is.
func writeTable(out *strings.Builder, rows [][]string) {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	for i, row := range rows {
		for j, cell := range row {
			fmt.Fprintf(out, "| %-*s ", widths[j], cell)
		}
		out.WriteString("|\n")
		if i == 0 {
			for _, width := range widths {
				out.WriteString("|" + strings.Repeat("-", width+2))
			}
			out.WriteString("|\n")
		}
	}
}

// number rounds to three digits.
func number(v float64) string {
	if v >= 1000 {
		unit := math.Pow(10, math.Floor(math.Log10(v))-2)
		return thousands(int(math.Round(v/unit) * unit))
	}
	if v > 0 && v < 0.01 { // Two decimals would show the rate of a very long list as 0.
		return strconv.FormatFloat(v, 'f', 1-int(math.Floor(math.Log10(v))), 64)
	}
	decimals := 2
	for limit := 10.0; v >= limit && decimals > 0; limit *= 10 {
		decimals--
	}
	return strconv.FormatFloat(v, 'f', decimals, 64)
}

// thousands separates the thousands by commas.
func thousands(n int) string {
	digits := strconv.Itoa(n)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}
