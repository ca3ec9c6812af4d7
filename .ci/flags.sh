# shellcheck shell=sh
# shellcheck disable=SC2089,SC2090 # The go command reads the quotes in GOFLAGS.
# The settings of the go command for the scripts in .ci and for the Makefile. Go reuses a compiled
# package only with the same settings, so source this file in your shell too:
#
#   . .ci/flags.sh
#
# Sourcing it again changes nothing.

# Releases are built without cgo. The steps turn it on for the race detector and for SQLite.
export CGO_ENABLED=0

# Without -trimpath the cache's keys contain the directory, and each clone compiles everything.
holdfast_flags='-trimpath'
# Compiling and linking are quicker without information for debuggers, and with fewer collections.
holdfast_flags="$holdfast_flags -gcflags=all=-dwarf=false -ldflags=-w '-toolexec=env GOGC=400'"
# The gate's step `vet` checks more than `go test` does.
holdfast_flags="$holdfast_flags -vet=off"

GOFLAGS=$(go env GOFLAGS)
case $GOFLAGS in
*"$holdfast_flags"*) ;;
*) GOFLAGS="${GOFLAGS:+$GOFLAGS }$holdfast_flags" ;;
esac
export GOFLAGS
unset holdfast_flags
