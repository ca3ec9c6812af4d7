# shellcheck shell=bash
# Decides which checks .ci/run and .ci/search leave out. The steps inherit two variables:
#
#   SINCE   the base commit. Without it, everything counts as changed.
#   TURN    the turn of the rotation. Without it, only the checks whose inputs changed run.
#
# The selection depends only on the files in the tree and in the base.

readonly ROTATION=.ci/rotation TURNS=4

# These steps run as a whole, in their turn or if an input has changed. Each line has a step, its
# turn, its nested module, and a regular expression for further inputs. The inputs of a module are
# its files and the packages that it imports. The turns spread the CPU time evenly. The modules in
# examples/simulate have no step, so their lines only say when vet and staticcheck check them.
readonly ROTATING='
scripts     0 -                      ^\.(ci|github)/|\.sh$|^deploy/
lint        0 -                      \.([cm]?js|py|html)$|package(-lock)?\.json$|^\.ci/lint
generated   0 -                      \.proto$|\.pb\.go$|^internal/tools/
prove       0 -                      ^spec/(lang|proof|prove|solver)/|\.spec$
upgrade     0 -                      ^(kv/(feature|kvpb|etcdpb|datadir|wal|storage|machine|keyspace|placement|transfer|peer|node/envelope)|testsuite/live/released)/
redis       1 testsuite/compat/redisclients ^kv/(redis|resp|lua|service)/
attack      1 examples/attack        ^attack/
register    1 examples/simulate/register    -
raft        3 examples/simulate/raft        -
memberlist  3 examples/simulate/memberlist  -
holdfast    0 examples/simulate/holdfast    -
etcd-server 2 examples/simulate/etcd        -
nats        0 examples/simulate/nats        -
install     1 deploy/dist            ^deploy/
etcd        2 testsuite/compat/etcdclients  ^kv/(etcd|etcdpb|keyspace|service)/
benchmarks  2 benchmarks             -
manifests   3 deploy/schema          ^deploy/
monitoring  3 deploy/monitoring      ^deploy/
'

# After a change to one of these files, each step runs, so that the changed scripts and tools are
# tried. The steps still select their packages, modules and planted bugs as usual.
readonly SCRIPTS_OF_STEPS='^(tools\.(mod|sum)|\.ci/(run|search|in-tools-module|[a-z]+\.sh))$'

rotation_value() { sed -n "s/^$1 //p" $ROTATION 2>/dev/null || true; }

# read_rotation sets SINCE and TURN, unless the base is not in the history of this commit.
read_rotation() {
	local base turn
	base=$(rotation_value base)
	turn=$(rotation_value turn)
	if [[ $turn =~ ^[0-9]+$ ]] && git merge-base --is-ancestor "$base" HEAD 2>/dev/null; then
		export SINCE=$base TURN=$((10#$turn % TURNS))
		echo "the base is ${SINCE:0:8}, and the turn is $TURN"
	else
		echo "$ROTATION names no base in the history of this commit, so everything is checked"
	fi
}

# advance_rotation makes the commit at which this branch left origin/main the base. A second call on
# the same branch then changes nothing, so it can neither skip a turn nor hide a change.
advance_rotation() {
	local base turn
	if ! base=$(git merge-base HEAD origin/main 2>/dev/null); then
		echo "there is no origin/main, so HEAD becomes the base; it must have passed the gate"
		base=$(git rev-parse HEAD)
	fi
	turn=$(rotation_value turn)
	[[ $base == "$(rotation_value base)" ]] || turn=$((turn + 1))
	printf '%s\nbase %s\nturn %d\n' "$(grep '^#' $ROTATION)" "$base" "$turn" >$ROTATION.new
	mv $ROTATION.new $ROTATION
	echo "commit $ROTATION with the first change of this branch"
}

# has_turn reports whether everything is checked, or the rotation is at the given turn.
has_turn() { [[ -z ${SINCE-} || ${TURN-} == "$1" ]]; }

# rotating_row prints the row of ROTATING that has the given value in the given column.
rotating_row() { awk -v column="$1" -v value="$2" '$column == value' <<<"$ROTATING"; }

# row_is_due reports whether the step of a row must run. Whatever has no row always must.
row_is_due() {
	local turn module inputs
	read -r _ turn module inputs <<<"$1"
	if [[ -z $turn ]] || has_turn "$turn"; then return 0; fi
	if [[ $inputs != - ]] && changed "$inputs"; then return 0; fi
	[[ $module != - ]] && { changed "^$module/" || [[ -n $(imported_by "$module" | only_changed) ]]; }
}

step_is_due() { row_is_due "$(rotating_row 1 "$1")"; }
module_is_due() { row_is_due "$(rotating_row 3 "$1")"; }

# wanted tells the runner whether a step runs.
wanted() {
	if changed "$SCRIPTS_OF_STEPS"; then return 0; fi
	if [[ -n ${SINCE-} && -z ${TURN-} ]]; then
		case $1 in
		compile | format | vet | staticcheck | build | tidy) changed '\.go$|(^|/)go\.(mod|sum)$' || return ;;
		sim) affected ./testsuite/sim || return ;;
		*) changed . || return ;;
		esac
	fi
	step_is_due "$1"
}

# in_rotation keeps the names on its input whose turn it is. The turn of a name is a hash of it, so
# it stays the same when other names come and go.
in_rotation() {
	awk -v turn="${TURN-}" -v turns=$TURNS '
		BEGIN { for (i = 32; i < 127; i++) code[sprintf("%c", i)] = i }
		{ hash = 0; for (i = 1; i <= length($0); i++) hash = (hash * 131 + code[substr($0, i, 1)]) % 65521 }
		turn != "" && hash % turns == turn'
}

# select_from prints the names in ALL that are REQUIRED or have their turn, and records the others
# for the summary: select_from WHAT ALL REQUIRED. The lists have a name on each line.
select_from() {
	local what=$1 all=$2 chosen
	chosen=$all
	[[ -z ${SINCE-} ]] || chosen=$3$'\n'$(in_rotation <<<"$all")
	# shellcheck disable=SC2046 # It is a list.
	leave_out "$what" $(without "$chosen" <<<"$all")
	among_lines "$chosen" <<<"$all"
}
