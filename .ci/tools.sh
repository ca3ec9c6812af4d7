# shellcheck shell=bash
# What the steps of .ci/run, .ci/search and .ci/nightly share: Go's flags, installation, tests and
# fuzzing.

# Steps inherit the flags.
if [[ ${1-} != --step ]]; then
	source .ci/flags.sh
	GOFLAGS+=' -buildvcs=false' # recording the commit fails where git does not trust the checkout
	GOFLAGS+=' -timeout=30m' # a step in the background can wait long for the CPU
	# The cache of test results does not know the sources of the programs that tests build.
	if in_ci; then GOFLAGS+=' -count=1'; fi
	# By default each process with the race detector sleeps for a second before it exits. It
	# also maps new shadow memory for each large allocation, and the page faults that follow cost
	# more than clearing the old memory does.
	export GORACE="atexit_sleep_ms=0 clear_shadow_mmap_threshold=$((16 << 20)) ${GORACE-}"
fi

# Each package from conda-forge is installed in a directory of its own below this one.
readonly PROGRAMS=${XDG_CACHE_HOME:-${HOME:-$PWD/runs}/.cache}/holdfast-ci

have() { command -v "$1" >/dev/null; }

# provide puts a program on PATH, or fails: provide PROGRAM DEBIAN_PACKAGE [CONDA_FORGE_PACKAGE].
# The package from conda-forge comes first, since it changes nothing outside PROGRAMS. Debian's is
# installed only with CI=true.
provide() {
	local program=$1 debian=$2 conda=${3-}
	have "$program" && return
	if [[ -n $conda ]]; then
		PATH=$PATH:$PROGRAMS/$conda/bin
		if ! have "$program" && have micromamba; then
			echo "installing $conda from conda-forge"
			micromamba create --yes --quiet --prefix "$PROGRAMS/$conda" --override-channels --channel conda-forge "$conda" || true
		fi
	fi
	if ! have "$program" && [[ -n $debian ]] && in_ci && have apt-get; then
		echo "installing Debian's package $debian"
		apt_install "$debian" >"$STEP_DIR/apt.log" 2>&1 || cat "$STEP_DIR/apt.log"
	fi
	have "$program"
}

# apt_install takes a lock, because steps run side by side and `apt-get update` does not wait.
apt_install() {
	local as_root=(env DEBIAN_FRONTEND=noninteractive)
	((EUID == 0)) || as_root=(sudo -n "${as_root[@]}")
	mkdir -p "$PROGRAMS"
	(
		flock 9
		"${as_root[@]}" apt-get update
		"${as_root[@]}" apt-get install --yes --no-install-recommends -o DPkg::Lock::Timeout=300 "$@"
	) 9>"$PROGRAMS/apt.lock"
}

# The functions provide_for_* never fail: a test that lacks its program skips itself and says so.

provide_for_tests() {
	provide_for_proofs
	[[ $OSTYPE == linux* ]] || return 0
	[[ -n ${HOLDFAST_CHROMIUM-} ]] || have chromium-browser || have google-chrome || provide chromium chromium || true
	provide systemd-analyze systemd || true
	provide etcd etcd-server etcd || true # for the drivers of attack
	provide_for_redis
	provide_for_languages
}

# Debian's gRPC packages are for Debian's Python, which the test finds even if it is not first in PATH.
provide_for_languages() {
	provide grpcurl '' grpcurl || true
	provide npm npm nodejs || true
	/usr/bin/python3 -c 'import grpc, grpc_tools.protoc' 2>/dev/null && return
	in_ci && have apt-get || return 0
	echo "installing Debian's packages python3-grpcio and python3-grpc-tools"
	apt_install python3-grpcio python3-grpc-tools python3-protobuf >"$STEP_DIR/apt.log" 2>&1 || cat "$STEP_DIR/apt.log"
}

# The solvers come from Debian only: what they prove within their limits depends on their versions.
provide_for_proofs() {
	provide z3 z3 || true
	provide cvc5 cvc5 || true
}

# Nodes call themselves Redis 7.2, and other versions format numbers differently.
provide_for_redis() {
	local dir=$PROGRAMS/redis-server-7.2
	if [[ ! -x $dir/bin/redis-server && $(redis-server --version 2>/dev/null) != *v=7.2.* ]] && have micromamba; then
		echo "installing redis-server 7.2 from conda-forge"
		micromamba create --yes --quiet --prefix "$dir" --override-channels --channel conda-forge redis-server=7.2 || true
	fi
	PATH=$dir/bin:$PATH
	provide redis-server redis-server redis-server || true
	provide npm npm nodejs || true
}

# Debian keeps the programs of PostgreSQL outside PATH, and installing them may start a server. The
# argument, if any, is the package from conda-forge.
provide_postgres() {
	local dir
	for dir in /usr/lib/postgresql/*/bin; do PATH=$PATH:$dir; done
	if ! provide initdb postgresql "${1-}"; then
		for dir in /usr/lib/postgresql/*/bin; do PATH=$PATH:$dir; done
	fi
}

# These come from Debian only, since root runs them as the user postgres, who cannot read PROGRAMS.
provide_for_patroni() {
	provide_postgres
	have patroni && return
	in_ci && have apt-get || return 0
	echo "installing Debian's packages patroni and python3-etcd"
	apt_install patroni python3-etcd >"$STEP_DIR/apt.log" 2>&1 || cat "$STEP_DIR/apt.log"
}

# Debian 12 has no NATS with sync_interval, so it is built from its Go module.
provide_for_gallery() {
	local nats=v2.15.2
	provide redis-server redis-server redis-server || true
	provide etcd etcd-server etcd=3.4 || true # later versions have fixed several of the findings
	provide_postgres postgresql
	PATH=$PATH:$PROGRAMS/nats-$nats
	have nats-server || GOBIN=$PROGRAMS/nats-$nats go install github.com/nats-io/nats-server/v2@$nats || true
	provide etcdctl etcd-client etcd=3.4 || true
	PATH=$PATH:$PROGRAMS/versions:/usr/sbin
	build_etcd 3.5.2 || true
	build_etcd 3.7.4 || true
	provide_old_postgres || true
	provide consul '' consul || true
	provide rabbitmq-server '' rabbitmq-server || true # Debian's starts a service, and its commands need root
	provide rsync rsync || true
	provide lsof lsof || true
	[[ -e /usr/lib/galera/libgalera_smm.so ]] || ! in_ci || ! have apt-get || apt_install mariadb-server galera-4 >"$STEP_DIR/apt.log" 2>&1 || cat "$STEP_DIR/apt.log"
}

# `go install` refuses etcd's module because of its replace directives, but another module can
# build it.
build_etcd() {
	have "etcd-$1" && return
	mkdir -p "$STEP_DIR/etcd-$1"
	(
		cd "$STEP_DIR/etcd-$1" && go mod init gallery && go get "go.etcd.io/etcd/server/v3@v$1" &&
			go build -mod=mod -o "$PROGRAMS/versions/etcd-$1" go.etcd.io/etcd/server/v3
	)
}

provide_old_postgres() {
	local dir=$PROGRAMS/postgresql-12.3 program
	have postgres-12.3 && return
	have micromamba && micromamba create --yes --quiet --prefix "$dir" --override-channels --channel conda-forge postgresql=12.3 || return
	mkdir -p "$PROGRAMS/versions"
	for program in initdb postgres; do ln -sf "$dir/bin/$program" "$PROGRAMS/versions/$program-12.3"; done
}

# require_c_compiler fails if cgo cannot work here. The race detector and SQLite need it.
require_c_compiler() {
	local cc
	cc=$(go env CC)
	have "${cc%% *}" && return
	in_ci && have apt-get && apt_install gcc libc6-dev && have "${cc%% *}" && return
	missing "this step needs a C compiler, and there is no '$cc' here"
	return 1
}

# require_solvers fails if z3 or cvc5 is missing, and otherwise prints their versions.
require_solvers() {
	local solver status=0
	provide_for_proofs
	for solver in z3 cvc5; do
		if have $solver; then
			$solver --version | sed -n 1p
		else
			missing "$solver is not installed"
			status=1
		fi
	done
	return $status
}

# go_test is `go test`, and records the tests that skip themselves. It works in any module. With -v
# as the first argument it prints the output of all tests.
go_test() {
	local verbose=false
	[[ $1 != -v ]] || verbose=true
	[[ -x $STEP_DIR/testlog ]] || CGO_ENABLED=0 go build -C "$ROOT" -o "$STEP_DIR/testlog" ./internal/tools/_testlog
	go test -json "$@" | "$STEP_DIR/testlog" -v=$verbose -skips "$STEP_NOTES"
}

# go_test_race is go_test with the race detector, which only sees what threads do in parallel, and
# so takes no schedule. The programs that the tests build have no cgo, and come from the cache of
# the installed Go.
go_test_race() (
	local for_programs
	unset HOLDFAST_SCHEDULE
	for_programs="env -u GOROOT CGO_ENABLED=0 GOTOOLCHAIN=$(go env GOTOOLCHAIN) 'PATH=$PATH'"
	# In Go 1.26, all threads that run timers of a synctest bubble share one context of the detector,
	# which then crashes now and then. Go 1.27 has a context for each processor.
	[[ $(release_of "$(go env GOVERSION)") != 1.26 ]] || use_go 1.27.5
	CGO_ENABLED=1 go_test -race -exec "$for_programs" "$@"
)

# use_schedule makes the following tests in virtual time repeat exactly, with the given schedule.
# That takes edits of Go's runtime. If they do not fit this version of Go, the tests run freely,
# except with CI=true.
use_schedule() {
	if go run ./internal/schedule/check; then
		export HOLDFAST_SCHEDULE=$1
	elif in_ci; then
		echo "with CI=true, the seeded scheduler must work with $(go env GOVERSION)"
		return 1
	else
		unset HOLDFAST_SCHEDULE
		skip "the seeded scheduler does not work with $(go env GOVERSION), so these runs do not repeat exactly"
	fi
}

# The README names these releases of Go, and internal/schedule has edits for each.
# shellcheck disable=SC2034 # The search and the nightly run use it.
readonly GO_RELEASES='1.26 1.27'

# go_versions prints the versions of Go that the go command can download, oldest first.
go_versions() { go list -m -versions go | tr ' ' '\n' | grep '^[0-9]'; }

# release_of turns a version such as go1.27.5 or 1.28rc1 into its release.
release_of() { sed -E 's/^(go)?([0-9]+\.[0-9]+).*/\2/' <<<"$1"; }

# use_go makes the following commands use a version of Go, which the go command downloads.
use_go() {
	export GOTOOLCHAIN=go$1
	go version
}

# chaos_in_process runs real servers in one process: chaos_in_process FIRST_SEED COUNT [FLAG...].
# The flag -run selects the runs with faults, or the dialogs.
chaos_in_process() {
	HOLDFAST_IN_PROCESS=$1-$(($1 + $2 - 1)) go_test -count=1 -run 'TestChaos(InProcess|Dialogs)' "${@:3}" ./testsuite
}

# fuzz_all runs each fuzz target with the given function, which gets a directory and a name.
fuzz_all() {
	local found line dir name start failed=()
	found=$(find . \( -name '.?*' -o -name testdata -o -path ./runs \) -prune -o -name '*_test.go' -type f \
		-exec grep -Ho '^func Fuzz[A-Za-z0-9_]*(' {} + | sort | grep -E "${FUZZ_TARGETS:-.}") || true
	if [[ -z $found ]]; then
		echo "no fuzz target found; there should be some, at least for the codecs"
		return 1
	fi
	for line in ${found//func /}; do
		dir=${line%/*} name=${line#*:} start=$SECONDS
		name=${name%(}
		if "$1" "$dir" "$name" >"$STEP_DIR/fuzz.log" 2>&1; then
			echo "ok   $dir $name $((SECONDS - start)) s: $(sed -n 's/^fuzz: .*execs/execs/p' "$STEP_DIR/fuzz.log" | tail -n 1)"
		else
			cat "$STEP_DIR/fuzz.log"
			failed+=("$dir $name")
		fi
	done
	((${#failed[@]} == 0)) && return
	printf 'failed: %s\n' "${failed[@]}"
	echo "the inputs are kept under testdata/fuzz: commit them with the fix"
	return 1
}
