# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # The scripts that source this file set and use its variables.
# The steps and the parts of steps that .ci/run and .ci/search share.

# The runner looks for the descriptions of steps in this file too.
SHARED_STEPS=.ci/steps.sh

SIM_SEEDS=${SIM_SEEDS:-200}

# At the full size, the tests of these packages repeat runs of real processes until a fault hits.
readonly REPEATING_PACKAGES='./attack
./attack/maelstrom
./testsuite/live/attack'

# Pebble brings zstd's C sources, which Holdfast never calls. Optimizing them takes ten times as long.
export CGO_CFLAGS=${CGO_CFLAGS:--O0}

requirements() { sed -nE 's,^(require |	)([^ ]+) v.*,\2,p' "$1" | sort; }

# enter changes to a nested module. The dependencies that only such modules have are large and
# little of their code runs, so they are compiled without optimization.
enter() {
	local module
	cd "$1" || return
	for module in $(comm -13 <(requirements "$ROOT/go.mod") <(requirements go.mod)); do
		[[ $module == github.com/holdfastdb/* ]] || GOFLAGS+=" '-gcflags=$module/...=-N -l -dwarf=false'"
	done
}

main_packages() { go list ./... | sed "s,^$MODULE,.,"; }

# tested_packages prints ./..., which is the README's command. Only SINCE without a rotation narrows
# it.
tested_packages() {
	if [[ -n ${SINCE-} && -z ${TURN-} ]]; then echo "$AFFECTED_PACKAGES"; else echo ./...; fi
}

# concurrent_packages prints the packages for the race detector: those that start goroutines, also
# in tests, those that have locks or atomics, and all that run real nodes or engines.
concurrent_packages() {
	local dir
	for dir in $(main_packages); do
		case $dir/ in
		# The core has no goroutines (TREE-2); the workers are the explorer's, which is test code.
		./raft/) ;;
		./testsuite/ | ./cmd/* | ./examples/* | ./kv/grpcio/* | ./kv/peer/* | ./kv/recovery/* | ./kv/server/* | ./kv/storage/* | ./testsuite/live/*) echo "$dir" ;;
		*)
			if grep -qE '^[[:space:]]*go [[:alpha:]_(]|\.Go\(|AfterFunc\(' "$dir"/*.go ||
				grep -qE --exclude='*_test.go' '\<sync\.(Mutex|RWMutex|Cond|Map|Pool|WaitGroup)|"sync/atomic"' "$dir"/*.go; then
				echo "$dir"
			fi
			;;
		esac
	done
}

step_compile() { # all packages and tests compile; the other steps find them in Go's cache
	# shellcheck disable=SC2046 # It is a list.
	go list -export -test $(tested_packages) >/dev/null
}

step_programs() { # install the programs that tests need, while the compiler works
	provide_for_tests
	provide_for_redis
}

# race_test runs the race detector: race_test SIZE PACKAGES. Of ./testsuite it takes only the
# in-process seeds, since its other tests are simulations.
race_test() {
	local size=$1 packages others status=0
	require_c_compiler || return "$SKIP"
	provide_for_tests
	[[ -z ${RACE_SKIP-} ]] || skip "the tests that match RACE_SKIP=$RACE_SKIP"
	others=$(without ./testsuite <<<"$2" | without ./kv/server)
	# The tests of kv/server can keep all processors busy. Beside other packages they take twice as
	# long, and come close to their timeout.
	for packages in "$(among_lines ./kv/server <<<"$2")" "$others"; do
		# shellcheck disable=SC2086 # It is a list.
		[[ -z $packages ]] || HOLDFAST_TESTS=$size go_test_race -skip "${RACE_SKIP-}" $packages || status=1
	done
	packages=$(among_lines ./testsuite <<<"$2")
	[[ -z $packages ]] || HOLDFAST_TESTS=$size go_test_race -run 'TestChaos(InProcess|Dialogs)' ./testsuite || status=1
	return $status
}

# simulate_from simulates SIM_SEEDS clusters of each kind: simulate_from FIRST_SEED [FLAG...].
simulate_from() {
	local kind status=0
	for kind in --unsharded --sharded; do
		go run ./cmd/holdfast sim run $kind --seeds "$SIM_SEEDS" --from "$@" || status=1
	done
	return $status
}

all_mutants() { find testsuite/bugs/planted/catalogue -name '*.yaml' | sed 's,.*/,,; s,\.yaml$,,' | sort; }

# replay_mutants checks that the chosen planted bugs are found: replay_mutants ALL CHOSEN.
replay_mutants() {
	local stale flags=(--replay --no-search)
	[[ -z ${SEARCH_MUTANTS-} ]] || flags=(--replay)
	# shellcheck disable=SC2046 # It is a list.
	leave_out 'planted bugs' $(without "$2" <<<"$1")
	[[ -n $2 ]] || return 0
	# shellcheck disable=SC2086 # It is a list.
	go run ./cmd/holdfast sim mutants "${flags[@]}" $2 | tee "$STEP_DIR/scores"
	stale=$(awk '$2 == "stale" { printf " %s", $1 }' "$STEP_DIR/scores")
	[[ -z $stale ]] || skip "the plans of these bugs are stale; before a release, run holdfast sim mutants --replay --record$stale"
}
