# shellcheck shell=bash
# Finds the files and packages that differ from the commit SINCE. Without SINCE,
# everything counts as changed.

readonly MODULE=github.com/holdfastdb/holdfast

# find_changes exports CHANGED_LIST (a file with the names of the changed files, which can be too
# many for the environment), CHANGED_PACKAGES (those that contain the files) and
# AFFECTED_PACKAGES (those whose tests depend on the files), so that the steps inherit them. After a
# change to the dependencies, it unsets SINCE instead.
find_changes() {
	if ! git rev-parse --quiet --verify "$SINCE^{commit}" >/dev/null; then
		echo "$SCRIPT: SINCE must be a commit, such as origin/main or HEAD, not '$SINCE'" >&2
		exit 64
	fi
	CHANGED_LIST=$PWD/$LOGS/changed
	files_changed_since "$SINCE" | without .ci/rotation >"$CHANGED_LIST"
	if changed '^go\.(mod|sum)$'; then
		echo "the dependencies differ from $SINCE, so everything is checked"
		unset SINCE TURN
		return
	fi
	CHANGED_PACKAGES=$(packages_of <"$CHANGED_LIST")
	AFFECTED_PACKAGES=$(affected_packages)
	export SINCE CHANGED_LIST CHANGED_PACKAGES AFFECTED_PACKAGES
}

files_changed_since() {
	git -c core.quotePath=false diff --name-only --no-renames "$1" --
	git -c core.quotePath=false ls-files --others --exclude-standard
}

# among_lines keeps the lines of its input that are in a list, and without keeps the others.
among_lines() { grep -xF -e "$1" || true; }
without() { grep -vxF -e "$1" || true; }

# changed reports whether the name of a changed file matches a regular expression.
changed() { [[ -z ${SINCE-} ]] || grep -qE "$1" "$CHANGED_LIST"; }

# affected reports whether the tests of a package depend on a changed file.
affected() { grep -qxF "$1" <<<"$AFFECTED_PACKAGES"; }

# directories turns the names of files into those of their packages.
directories() { sed 's,^,./,; s,/[^/]*$,,'; }

# only_changed keeps those lines of its input that name a changed package.
only_changed() {
	if [[ -z ${SINCE-} ]]; then cat; else among_lines "$CHANGED_PACKAGES"; fi
}

# imported_by prints the packages of the main module that the files below a directory import.
imported_by() { git grep --untracked -hoE "\"$MODULE/[^\"]+" -- "$1/*.go" | sed "s,^\"$MODULE,.," | sort -u || true; }

# changed_libraries prints the changed packages, without those in which only tests have changed. Such
# a change does not affect their importers.
changed_libraries() {
	{ grep -vE '_test\.go$|/testdata/' "${CHANGED_LIST:-/dev/null}" || true; } | packages_of
}

# importers_of_changes prints the packages that import a changed library directly.
importers_of_changes() {
	local dir
	for dir in $(changed_libraries); do
		git grep --untracked -lF "\"$MODULE/${dir#./}\"" -- '*.go' | directories || true
	done
}

# packages_of prints the packages of the files on its input. Files in a directory without Go code,
# such as test data, belong to the nearest package above it, unless that is the root. Pages
# belong to no package, except those whose commands testsuite/compat/tour runs.
packages_of() {
	local file dir
	while IFS= read -r file; do
		case $file in docs/tour/* | docs/start/first-cluster.md) echo ./testsuite/compat/tour ;; esac
		[[ -n $file && $file != *.md ]] || continue
		dir=./$file
		dir=${dir%%/testdata/*}
		until [[ $dir == . ]] || compgen -G "$dir/*.go" >/dev/null; do dir=${dir%/*}; done
		[[ $dir == . ]] || echo "$dir"
	done | sort -u
}

# affected_packages prints the changed packages of the main module, and those that import one,
# directly or not. It adds the tests that read their inputs from the tree or build them.
affected_packages() {
	local library program=false
	library=$(changed_libraries)
	# A line for each test binary, with what it is built from.
	go list -e -test -f '{{.ImportPath}} {{join .Deps " "}} ' ./... | sed "s, \[[^]]*\],,g; s,$MODULE,.,g" >"$LOGS/deps"
	users() { [[ -z $1 ]] || grep -F "${1//$'\n'/$' \n'} " "$LOGS/deps" | sed 's/ .*//; s/\.test$//; s/_test$//' || true; }
	if users "$library" | grep -xF ./cmd/holdfast >/dev/null; then program=true; fi
	{
		echo ./internal/lint # Its tests read all code and all pages.
		echo "$CHANGED_PACKAGES"
		users "$library"
		if $program; then users ./testsuite/live; fi # They build the program.
		sed -nE 's,^(.*/)?([^/]*\.md)$,\2",p' "$CHANGED_LIST" | while read -r page; do
			git grep -lF "$page" -- '*_test.go' | directories || true
		done
		if changed '\.go$'; then echo ./testsuite/bugs/planted; fi # The edits of planted bugs must still apply.
	} | sort -u | among_lines "$(cut -d ' ' -f 1 "$LOGS/deps")"
}
