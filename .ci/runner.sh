# shellcheck shell=bash
# Runs the steps of .ci/run, .ci/search and .ci/nightly. It works with bash 3.2, which macOS has.
#
# The script that sources this file defines the following, and ends with `main "$@"`:
#
#   STEPS        the names of the steps, in the order in which they should start
#   step_NAME    a function for each step, with its description in a comment on the first line.
#                -l also prints the comments below it that begin with "Variables:"
#   JOBS         how many steps may run at the same time
#   LOGS         the directory for the output of each step and for the summary
#   AFTER        optional, entries "STEP: OTHER...": STEP waits for those of the others that run
#   BACKGROUND   optional, the steps that get only the CPU time that the others leave
#   SHARED_STEPS optional, a sourced file that has some of the functions step_NAME
#   wanted       optional, a function that fails for a step that need not run unless it is named
#
# Each step is a process group of its own, in which the first failing command ends the step.

# The status of a step that could not run at all. The step gives the reason with skip or missing.
readonly SKIP=77

# skip records that a part of the current step could not run, and why.
skip() { echo "skipped: $*" | tee -a "$STEP_NOTES"; }

# missing is skip for a program that is not installed. With CI=true it also fails the step.
missing() { echo "missing: $*" | tee -a "$STEP_NOTES"; }

# leave_out records checks that the step has not selected: leave_out WHAT NAME... The summary has no
# room for a long list, so that goes to a file.
leave_out() {
	local what=$1 step=${STEP_NOTES%.notes}
	shift
	if (($# > 60)); then
		printf '%s\n' "$@" >"$LOGS/${step##*/}.left-out"
		echo "left out: $# $what, which $LOGS/${step##*/}.left-out lists"
	elif (($# > 0)); then
		echo "left out: $what: $*" | fold -s -w 110
	fi >>"$step.left-out"
}

in_ci() { [[ ${CI-} == true ]]; }

# among reports whether the first argument is one of the others.
among() { [[ " ${*:2} " == *" $1 "* ]]; }

about() { sed -n "s/^step_$1() { # //p" "$SCRIPT" ${SHARED_STEPS:+"$SHARED_STEPS"}; }

list() {
	local step
	for step in "${STEPS[@]}"; do
		printf '  %-12s %s\n' "$step" "$(about "$step")"
		sed -n "/^step_$step() {/,/^}/s/^	# Variables:/                /p" "$SCRIPT"
	done
}

# ready reports whether all steps that the given one waits for have ended.
ready() {
	local rule other
	for rule in ${AFTER[@]+"${AFTER[@]}"}; do
		[[ $rule == "$1:"* ]] || continue
		for other in ${rule#*:}; do
			if among "$other" "${selected[@]}" && [[ ! -e $state/$other.summary ]]; then return 1; fi
		done
	done
}

# execute runs a step, and writes its status and times to the state directory.
execute() {
	local step=$1 niceness=0 status=0 TIMEFORMAT='%0R %0U %0S'
	if ((JOBS > 1)) && among "$step" "${BACKGROUND[@]-}"; then niceness=10; fi
	mkdir "$state/$step.tmp"
	: >"$state/$step.notes"
	: >"$state/$step.left-out"
	rm -f "$LOGS/$step.left-out"
	{
		time STEP_NOTES=$state/$step.notes STEP_DIR=$state/$step.tmp \
			nice -n $niceness "$BASH" "$SCRIPT" --step "$step" 2>&1 || status=$?
	} 2>"$state/$step.times"
	echo $status >"$state/$step.status"
}

start() {
	local step=$1
	# Job control gives the step a process group, and keeps SIGINT from being ignored in it.
	set -m
	if ((JOBS == 1)); then
		printf '\n=== %s: %s\n' "$step" "$(about "$step")"
		(execute "$step" | tee "$LOGS/$step.log") </dev/null &
	else
		echo "=== $step: started at $SECONDS s"
		execute "$step" </dev/null >"$LOGS/$step.log" &
	fi
	set +m
	running="$running $step:$!"
}

# finish prints the result of a step that has ended, and prepares its lines of the summary.
finish() {
	local step=$1 notes=$state/$1.notes status=killed wall=0 user=0 system=0 result=passed
	if [[ -s $state/$step.status ]]; then
		read -r status <"$state/$step.status"
		read -r wall user system < <(tail -n 1 "$state/$step.times")
	fi
	if [[ $status != 0 && $status != "$SKIP" ]]; then
		result=FAILED
		echo "status $status, see $LOGS/$step.log" >>"$notes"
	elif in_ci && grep -qs '^missing: ' "$notes"; then
		result=FAILED
		echo "with CI=true, a missing program is a failure" >>"$notes"
	elif [[ $status == "$SKIP" ]]; then
		result=skipped
	elif [[ -s $notes ]]; then
		result='skipped in part'
	fi
	case $result in
	passed) passed=$((passed + 1)) ;;
	FAILED) failed=$((failed + 1)) ;;
	*) skipped=$((skipped + 1)) ;;
	esac
	cpu=$((cpu + user + system))
	if ((JOBS > 1)); then
		printf '\n=== %s: %s\n' "$step" "$(about "$step")"
		cat "$LOGS/$step.log"
	fi
	echo "=== $step: $result in $wall s"
	{
		printf '  %-12s %5d s %5d s  %s\n' "$step" "$wall" $((user + system)) "$result"
		sed 's/^/      /' "$notes" "$state/$step.left-out"
	} >"$state/$step.summary"
}

# reap finishes the steps that have ended, and fails if there is none.
reap() {
	local job before=$running
	running=
	for job in $before; do
		if kill -0 "${job#*:}" 2>/dev/null; then
			running="$running $job"
		else
			kill -TERM -- "-${job#*:}" 2>/dev/null || true # a test that timed out leaves its children
			finish "${job%:*}"
		fi
	done
	[[ $running != "$before" ]]
}

schedule() {
	local step waiting=("${selected[@]}") later slots
	while [[ -n $running ]] || ((${#waiting[@]} > 0)); do
		later=() slots=$((JOBS - $(wc -w <<<"$running")))
		for step in ${waiting[@]+"${waiting[@]}"}; do
			if ((slots > 0)) && ready "$step"; then
				start "$step"
				slots=$((slots - 1))
			else
				later+=("$step")
			fi
		done
		waiting=(${later[@]+"${later[@]}"})
		if [[ -z $running ]]; then
			echo "$SCRIPT: these steps wait for each other: ${waiting[*]}" >&2
			exit 1
		fi
		until reap; do sleep 0.3; done
	done
}

# clean_up ends the running steps with all their processes. It asks the shell for them, because a
# signal can arrive while the list in `running` is incomplete.
clean_up() {
	local group groups deadline=$((SECONDS + 5))
	trap '' INT TERM HUP PIPE
	groups=$(jobs -p)
	for group in $groups; do kill -TERM -- "-$group" 2>/dev/null || true; done
	for group in $groups; do
		while kill -0 -- "-$group" 2>/dev/null && ((SECONDS < deadline)); do sleep 0.1; done
		kill -KILL -- "-$group" 2>/dev/null || true
	done
	rm -rf "$state"
}

# stop ends the steps, and then this script by the given signal.
stop() {
	clean_up
	echo "=== stopped by SIG$1; the output so far is in $LOGS" || true
	trap - "$1" EXIT
	kill "-$1" $$
}

summary() {
	local step
	printf '\n=== summary: %d passed, %d skipped, %d failed in %d s, with %d s of CPU time\n' \
		"$passed" "$skipped" "$failed" "$SECONDS" "$cpu"
	printf '  %-12s %7s %7s\n' step wall CPU
	for step in "${selected[@]}"; do cat "$state/$step.summary"; done
	[[ -z $unwanted ]] || echo "  left out, since their inputs have not changed:$unwanted"
}

main() {
	local step signal
	case ${1-} in
	-l | --list) list && return ;;
	-h | --help) sed -n '2,/^set /s/^# \{0,1\}//p' "$SCRIPT" && list && return ;;
	--step)
		"step_$2"
		return
		;;
	esac
	for step in "$@"; do
		if [[ $step == *' '* ]] || ! among "$step" "${STEPS[@]}"; then
			printf '%s: there is no step %q; the steps are:\n' "$SCRIPT" "$step" >&2
			list >&2
			return 64
		fi
	done
	if [[ ! $JOBS =~ ^[1-9][0-9]*$ ]]; then
		echo "$SCRIPT: JOBS must be a positive number, not '$JOBS'" >&2
		return 64
	fi
	selected=() unwanted='' running='' passed=0 skipped=0 failed=0 cpu=0
	for step in "${STEPS[@]}"; do
		if (($# > 0)); then
			among "$step" "$@" || continue
		elif declare -F wanted >/dev/null && ! wanted "$step"; then
			unwanted+=" $step"
			continue
		fi
		selected+=("$step")
	done
	if ((${#selected[@]} == 0)); then
		echo "$SCRIPT: there is nothing to check"
		return
	fi
	((${#selected[@]} > 1)) || JOBS=1

	mkdir -p "$LOGS"
	state=$(mktemp -d)
	trap clean_up EXIT
	for signal in INT TERM HUP PIPE; do
		# shellcheck disable=SC2064 # The signal's name is meant to be expanded here.
		trap "stop $signal" $signal
	done
	echo "$(go version), git $(git rev-parse --short HEAD 2>/dev/null || echo 'without a commit')"
	schedule
	summary | tee "$LOGS/summary.txt"
	((failed == 0))
}
