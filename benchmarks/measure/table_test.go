package measure

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

// Goal: quantiles are values that were measured, also of a few.
func TestQuantilesAreMeasuredValues(t *testing.T) {
	for _, c := range []struct {
		sorted []int
		share  float64
		want   int
	}{
		{[]int{7}, 0.5, 7},
		{[]int{7}, 0.99, 7},
		{[]int{1, 2}, 0.5, 1},
		{[]int{1, 2, 3}, 0.5, 2},
		{[]int{1, 2, 3}, 0.99, 3},
		{[]int{1, 2, 3}, 0, 1},
		{[]int{1, 2, 3}, 1, 3},
	} {
		if got := quantile(c.sorted, c.share); got != c.want {
			t.Errorf("quantile %v of %v is %d, want %d", c.share, c.sorted, got, c.want)
		}
	}
}

func TestSmallNumbersAreNotShownAsZero(t *testing.T) {
	for v, want := range map[float64]string{0: "0.00", 0.00238: "0.0024", 0.0009: "0.00090", 0.5: "0.50", 12345: "12,300"} {
		if got := number(v); got != want {
			t.Errorf("%v is shown as %s, want %s", v, got, want)
		}
	}
}

func rate(round, store string, perSecond float64) Result {
	return Result{
		Round: round, Store: store, Measured: put, Keys: 100_000, Clients: 64, ValueSize: 256,
		Values: map[string]float64{opsPerSecond: perSecond},
	}
}

// Goal: ratios are taken within one round, so that a slow round does not distort them (MEAS-1).
// Method: a store that always is half as fast, in rounds of different speed, one without reference.
func TestRatiosAreTakenWithinOneRound(t *testing.T) {
	etcd := []Result{rate("1", "etcd", 500), rate("2", "etcd", 5), rate("3", "etcd", 1)}
	references := []Result{rate("1", reference, 1000), rate("2", reference, 10)}
	if got := comparisons(references, etcd, opsPerSecond); !reflect.DeepEqual(got, []comparison{{1000, 500}, {10, 5}}) {
		t.Error(got)
	}
	if got := values(etcd, opsPerSecond); !reflect.DeepEqual(got, []float64{1, 5, 500}) {
		t.Error(got)
	}
}

// Goal: each measurement has a table, with medians, ratios, notes and what is unknown.
func TestTablesShowMediansAndRatios(t *testing.T) {
	down := func(round string, ms float64) Result {
		return Result{Round: round, Store: reference, Measured: Failover, Values: map[string]float64{downMillis: ms, ledShare: 0.375}}
	}
	grown := func(store string, keys int, mb float64) Result {
		return Result{Round: "1", Store: store, Measured: Growth, Keys: keys, Values: map[string]float64{memoryMB: mb}}
	}
	read := rate("1", "nats", 12_345)
	read.Measured, read.Note = get, "not linearizable"
	got := Tables([]Result{
		rate("1", reference, 37_412), rate("1", "etcd", 9353), read, down("1", 300), down("2", 900), down("3", 250.4),
		grown(reference, 10, 50), grown(reference, 2000, 100), grown("etcd", 10, 100), grown("etcd", 2000, 1000),
	})
	for _, want := range []string{
		"\nput, 64 clients, 100,000 keys, values of 256 B:\n\n|          | puts/s                |",
		"\n| holdfast | 37,400                | –  ",
		"\n| etcd     | 37,400 ÷ 9,350 = 4.00 | –  ",
		"\n| nats (not linearizable) | 12,300 | –  ",
		"\n| holdfast | 300       | 900    | 0.38                     | 250 300 900 |",
		"\n| holdfast, 10 keys    | 50.0               |",
		"\n| etcd, 2,000 keys     | 100 ÷ 1,000 = 0.10 |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in:\n%s", want, got)
		}
	}
}

// Goal: results survive --json, and a broken file is reported.
func TestResultsAreReadAsWritten(t *testing.T) {
	var file strings.Builder
	want := []Result{rate("1", "etcd", 1.5), rate("2", "etcd", 2)}
	for _, r := range want {
		if err := json.NewEncoder(&file).Encode(r); err != nil {
			t.Fatal(err)
		}
	}
	got, err := ReadResults(strings.NewReader(file.String()))
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
	for _, broken := range []string{"{", `{"measured": "speed"}`} {
		if _, err := ReadResults(strings.NewReader(file.String() + broken)); err == nil || !strings.Contains(err.Error(), "result 3") {
			t.Errorf("%s: %v", broken, err)
		}
	}
}
