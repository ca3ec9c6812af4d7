package measure

import (
	"errors"
	"flag"
	"reflect"
	"strings"
	"testing"
	"time"
)

var someStores = []string{"holdfast", "etcd"}

// Goal: without flags everything is compared; flags choose, and each command has its own defaults.
func TestCommandLineSaysWhatToMeasure(t *testing.T) {
	standard := Options{
		Command: Compare, Stores: someStores, Rounds: 3, Clients: []int{64, 256}, Keys: []int{100_000}, ValueSize: 256,
		Duration: 2 * time.Second, Dir: "/var/tmp",
	}
	failover, growth := standard, standard
	failover.Command, failover.Rounds, failover.Clients, failover.Duration = Failover, 10, nil, 0
	growth.Command, growth.Rounds, growth.Clients, growth.Keys = Growth, 1, []int{8}, []int{10, 20}
	watch := standard
	watch.Command, watch.Stores, watch.Clients, watch.Rounds, watch.Duration = Watch, []string{"holdfast"}, []int{64}, 1, 400*time.Millisecond
	redis := standard
	redis.Command, redis.Stores, redis.Clients = Redis, []string{"holdfast", "redis"}, []int{50}
	apps := standard
	apps.Command, apps.Clients, apps.Workloads = Apps, []int{256}, []string{"watch", "lock-16"}
	for line, want := range map[string]Options{
		"":        standard,
		"compare": standard,
		"--stores etcd --rounds 1 --clients 1,8 --keys 10 --value-size 9 --duration 1s --json a --dir /data --holdfast ./holdfast": {
			Command: Compare, Stores: []string{"etcd"}, Rounds: 1, Clients: []int{1, 8}, Keys: []int{10}, ValueSize: 9,
			Duration: time.Second, JSON: "a", Dir: "/data", Holdfast: "./holdfast",
		},
		"failover":                       failover,
		"watch --rounds 1":               watch,
		"apps --workloads watch,lock-16": apps,
		"redis":                          redis,
		"growth --keys 10,20 -clients=8": growth,
	} {
		got, err := Parse(strings.Fields(line), someStores, nil)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q is %+v, %v; want %+v", line, got, err, want)
		}
	}
	if got, err := Parse([]string{"table", "a", "b"}, nil, nil); err != nil || !reflect.DeepEqual(got.Files, []string{"a", "b"}) {
		t.Errorf("%+v, %v", got, err)
	}
}

// Goal: a mistake is an error that names it.
func TestCommandLineMistakesAreNamed(t *testing.T) {
	for line, want := range map[string]string{
		"compete":                   `"compete"`,
		"--stores holdfast,redis":   `"redis"`,
		"--clients 64,":             `""`,
		"--clients 0":               `"0"`,
		"--keys 1000000001":         `"1000000001"`,
		"--keys 10,20":              "one number, not 10,20",
		"--value-size 0":            "from 1 to 1048576, not 0",
		"--value-size 1048577":      "not 1048577",
		"--duration 0s":             "positive",
		"--rounds 0":                "at least 1",
		"failover --clients 3":      "clients",
		"redis --stores etcd":       `"etcd"`,
		"apps --workloads lock-2":   `"lock-2"`,
		"failover now":              `"now"`,
		"size --keys 10":            "two numbers for size, not 10",
		"overload --bandwidth 10":   "such as 10Mbit",
		"overload --deadline 0":     "must be positive",
		"growth --keys 1e5":         `"1e5"`,
		"growth --keys 20,10":       "ascend, not 20,10",
		"watch --keys 10,20":        "one number, not 10,20",
		"growth --clients 1,2":      "one number for growth, not 1,2",
		"table":                     "files",
		"--stores etcd --unknown=1": "unknown",
	} {
		if _, err := Parse(strings.Fields(line), someStores, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got error %v, want one with %s", line, err, want)
		}
	}
}

// Goal: help explains the commands, and every flag of the chosen one with its default.
func TestHelpListsTheFlags(t *testing.T) {
	var out strings.Builder
	_, err := Parse([]string{"--help"}, someStores, &out)
	if !errors.Is(err, flag.ErrHelp) {
		t.Fatal(err)
	}
	for _, part := range []string{
		"failover", "growth", "table", "-stores STORES", "default holdfast,etcd", "-clients CLIENTS", "default 64,256",
		"-keys KEYS", "default 100000", "-value-size", "-duration", "-rounds", "-json FILE", "-dir", "-holdfast PROGRAM",
	} {
		if !strings.Contains(out.String(), part) {
			t.Errorf("%s is missing in:\n%s", part, &out)
		}
	}
}
