# Short names for frequent commands.

.DEFAULT_GOAL := help
.PHONY: help build dist test test-full test-long stress branch check check-all check-changed search nightly lint race fuzz fmt generate tidy sim coverage prove mutants mutants-quick shrink-mutants explore zones bench live live-snapshot gallery upgrade week

# With the settings of the gate, all commands share their compiled packages.
export GOFLAGS := $(shell . .ci/flags.sh && echo "$$GOFLAGS")
export CGO_ENABLED := $(shell . .ci/flags.sh && echo "$$CGO_ENABLED")

help: ## print this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  %-14s %s\n", $$1, $$2 }' Makefile

build: ## build the program ./holdfast; with DEBUG=1 it has the symbols for debuggers
	go build $(if $(DEBUG),-trimpath=false -gcflags=all= -ldflags=,-ldflags='-s -w') -o holdfast ./cmd/holdfast

dist: ## build archives, debs and rpms in dist/; VERSION (from git) and PLATFORMS (such as linux/amd64) are optional
	go run -C deploy/dist -buildvcs=false . -out '$(abspath $(or $(DIST_DIR),dist))' -version '$(VERSION)' -platforms '$(PLATFORMS)'

test: ## run the tests at their default size
	go test ./...

test-full: ## run the tests at their full size, with more seeds and the slow tests
	HOLDFAST_TESTS=full go test -timeout=30m ./...

test-long: ## run the tests at their long size, with many more seeds and longer scripts
	HOLDFAST_TESTS=long go test -timeout=5h ./...

stress: ## repeat the added tests, or TESTS (a pattern) of PACKAGE, COUNT (20) times at a LOAD (10)
	.ci/stress $(PACKAGE) $(if $(PACKAGE),'$(or $(value TESTS),.)')

branch: ## begin a branch: advance the base and the rotation of the gate
	.ci/run --advance

check: ## run the gate: what CI runs for each change
	.ci/run

check-all: ## run all checks of the gate and of the search, without any selection
	.ci/run --all

check-changed: ## run only the checks whose inputs differ from the commit SINCE (HEAD)
	SINCE='$(or $(SINCE),HEAD)' .ci/run

search: ## search for bugs with new seeds, or only with the steps in STEPS; SEARCH_SEED repeats a search
	.ci/search $(STEPS)

nightly: ## run the long checks, or only those in STEPS; the results are in runs/
	.ci/nightly $(STEPS)

lint: ## run the formatter's check, vet, staticcheck, the tidiness checks and the linters of scripts
	.ci/run format vet staticcheck generated tidy scripts

race: ## run the tests of the packages with goroutines under the race detector
	.ci/search --all race

fuzz: ## run each fuzz target for FUZZTIME (25000x inputs, or a time)
	.ci/search --all fuzz

fmt: ## format all Go files
	go tool -modfile=tools.mod gofumpt -w .

generate: ## generate Go code from the .proto files, and the manual's page of settings
	go run -modfile=tools.mod ./internal/tools/_protogen
	go test -count=1 ./cmd/holdfast -run TestSettingsPageIsCurrent -rewrite-reference

tidy: ## tidy go.mod and tools.mod
	go mod tidy
	.ci/in-tools-module go mod tidy

sim: ## simulate SIM_SEEDS (200) seeds
	.ci/run sim

coverage: ## measure how much of raft, hashing and kv the randomized tests execute
	.ci/coverage

prove: ## prove the specifications with z3 and cvc5; PROVE_FLAGS (such as -quick) are passed on
	go run ./spec/prove $(PROVE_FLAGS)

mutants: ## plant every known bug and write runs/mutants.md; MUTANTS_FOR (such as 30m) limits the time
	mkdir -p runs
	go run ./cmd/holdfast sim mutants --ranges 5 --ablate $(if $(MUTANTS_FOR),--for $(MUTANTS_FOR)) --out runs/mutants.md

mutants-quick: ## search only for the planted bugs that are found quickly
	go run ./cmd/holdfast sim mutants --quick

shrink-mutants: ## plant the bugs SHRINK_MUTANTS (default: all that seeds find), shrink failing runs, and write runs/shrinking.md
	mkdir -p runs
	go run ./cmd/holdfast sim shrink $(if $(SHRINK_MUTANTS),--mutant $(SHRINK_MUTANTS),--all-mutants) --out runs/shrinking.md

explore: ## search all schedules of small Raft groups within larger bounds, for hours
	HOLDFAST_TESTS=full HOLDFAST_EXPLORE=large go test -count=1 -v -timeout=24h -run 'TestExplore' ./raft

zones: ## compare the linearizability checkers on ZONE_HISTORIES (1200000) histories
	.ci/nightly zones

bench: ## measure the cluster on the default ports of this machine
	go run ./cmd/holdfast bench

live: ## attack real processes for HOLDFAST_LIVE_SOAK (10m) on this machine
	go run ./cmd/holdfast live run --for $${HOLDFAST_LIVE_SOAK:-10m} --seed $${HOLDFAST_LIVE_SEED:-1}

live-snapshot: ## send a snapshot of more than a gigabyte to a real process, and measure throughput meanwhile
	.ci/nightly snapshot

gallery: ## reproduce the findings in examples/attack; GALLERY is a regular expression for their names
	.ci/nightly gallery

upgrade: ## upgrade clusters of the released programs node by node; RELEASED is COMMIT=PATH,… (default: built from the history)
	HOLDFAST_TESTS=full HOLDFAST_RELEASED=$${RELEASED:-build} go test -count=1 -v -timeout=30m ./testsuite/live/released

week: ## simulate a week of writes, and check that memory and disk usage do not grow
	.ci/nightly week
