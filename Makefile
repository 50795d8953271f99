# netbank. `make help` lists the targets.
SHELL := /bin/bash
GO ?= go
# `make check` runs go vet; without -vet=off it would run again, for every way of compiling. Go's cache of results does not know the seed.
GOTEST = $(GO) test -vet=off -timeout 20m $(if $(and $(SWEEP),$(filter 1,$(RAPID_SEED))),,-count=1)
TOOL = $(GO) tool -modfile=.ci/tools.mod

# A package that is not named here is tested with the race detector, and so are all its tests that are not named here.
# Packages whose tests run the real programs.
SYSTEM = netbank/tests/system
BROWSER = netbank/tests/browser
COMPAT = netbank/tests/compat
INSTALL = netbank/tests/install
BENCHMARK = netbank/internal/lab/benchmark
# Packages in whose tests no goroutines share state. The race detector would find nothing, compile them again, and take five times as long.
PLAIN = netbank/bench/external netbank/bench/report netbank/bench/scenario netbank/cluster/gate netbank/cluster/journal netbank/cluster/scaling/expansion \
	netbank/cluster/verdict netbank/internal/cli netbank/tests/repository netbank/internal/lab/simulate netbank/internal/setup \
	netbank/internal/cli/helppage netbank/cmd/netbank netbank/cmd/netbank-lab netbank/core-adapter/yamlfile \
	netbank/frontend/reconcile netbank/frontend/record netbank/frontend/report
SIM = netbank/bench/sim
# Packages without tests are left out, because `go test` would compile them and all that they import.
RACY = $(filter-out $(SYSTEM) $(BROWSER) $(COMPAT) $(INSTALL) $(BENCHMARK) $(PLAIN) $(SIM),$(TESTED))
TESTED = $(shell $(GO) list -e -f '{{if or .TestGoFiles .XTestGoFiles .Error}}{{.ImportPath}}{{end}}' ./...)
# Packages that `make quick` leaves out, because their tests run programs, wait for real time, or simulate hours.
SLOW = $(BENCHMARK) $(SIM) netbank/bench/external netbank/tests/% netbank/internal/agent netbank/cluster/replica netbank/core-adapter/postgres

# Tests of the real programs that allow no failed request, or that have only seconds for a step. They run after the others, one at a time.
STRICT = TestNoRequestFails_|TestNobodyNotices|TestScaleOut|TestRule7_
# The benchmark that `make test` tries.
SMOKE = TestSingleMeasuresARealBank
# Tests that simulate days or thousands of customers, or only calculate for long. They run without the race detector.
LONG := TestPrune_|TestFoundLimit_|TestMandate_TheLeaderRecordsItsExpiry|TestFairLine_StandsStillWhileNobodyCanPoll
LONG := $(LONG)|TestLine_(LeaderLearns|ACrowdThatStays|ThoseWhoLooked)
LONG := $(LONG)|TestFailedDeliveryIsRepeatedForThreeDays|TestRetryAfterDoesNotEndTheAttempts|TestImport_TakesAsManyLines
LONG := $(LONG)|TestReplay_GivesTheSameBook|TestAtMostOneDebit_RefundsInWhateverOrder
HISTORIES = TestInvariants_HoldInRandomHistoriesOfThree
# Tests that compile the code generators.
GENERATED = TestGenerated(Pages|Code)
# The unit tests skip these, and $(call only,PATTERN) runs them in whichever packages have them.
APART = $(LONG)|$(HISTORIES)|$(GENERATED)
only = -run '$1' $(sort $(dir $(shell grep -rlE --include='*_test.go' '^func \w*($1)' .)))

# The seed of all random choices in tests. `make test-long` draws a new one.
TEST_SEED ?= 1
export RAPID_SEED ?= $(TEST_SEED)
export NETBANK_SEED ?= $(TEST_SEED)
SWEEP ?= -short
# $(call checks,A,B) runs A random histories, or B with `make test-long`.
checks = -rapid.checks=$(if $(SWEEP),$1,$2)
BASE ?= HEAD~1
# Only the race detector needs cgo. All else is compiled without it, so that less is compiled twice.
export CGO_ENABLED = 0
# With cgo, Pebble would bring a C library that the product does not use, and that takes long to compile.
RACE = -race -tags pebblegozstd
# Tests need no information for debuggers, which takes a sixth of the compiler's time. With -trimpath, a copy of this tree is not compiled again.
TESTING = quick test test-extra unit plain race race-build long programs system system-1 system-2 browser strict compat
TESTING += benchmarks installation simulator generated reference check format lint chaos
$(TESTING): export GOFLAGS := $(filter-out -trimpath -gcflags=all=-dwarf=false,$(shell $(GO) env GOFLAGS 2>/dev/null)) -trimpath -gcflags=all=-dwarf=false
# $(call stage,TARGETS) makes targets at the same time, and prints how long they took.
stage = +@TIMEFORMAT='== $1: %0lR, %P%% CPU'; time $(MAKE) --no-print-directory -O $(if $(filter -j%,$(MAKEFLAGS)),,-j 4) $1
# What only calculates takes the processor time that the tests of the real programs leave idle.
IDLE = nice -n 19
# $(call compile,FLAGS PACKAGES) compiles tests without linking or running them.
compile = $(GO) list -export -test -f '{{""}}' $1
REAL = NETBANK_PROGRAMS=$(CURDIR)/bin $(GOTEST) -count=1 -tags system,browser,compat,install,benchmarks,strict

.DEFAULT_GOAL := help
.PHONY: $(TESTING) help build install dist run rush test-long needs
.PHONY: screenshots console-picture generate vuln fuzz bench bench-compare chaos-bugs peers clean go-version

help: ## list the targets
	@awk -F':.*## ' '/^[a-z-]+:.*## /{printf "  make %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

go-version:
	@$(GO) version >/dev/null 2>&1 || { echo "netbank needs Go 1.26 or newer; no '$(GO)' command was found. See https://go.dev/doc/install" >&2; exit 2; }
	@v=$$($(GO) env GOVERSION | sed 's/^go//; s/[^0-9.].*//'); \
	[ "$$(printf '%s\n' 1.26 "$$v" | sort -V | head -n1)" = 1.26 ] || { echo "netbank needs Go 1.26 or newer; this is Go $$v. See https://go.dev/doc/install" >&2; exit 2; }

build: go-version ## build bin/netbank and bin/netbank-lab
	$(GO) build -o bin/ ./cmd/netbank ./cmd/netbank-lab

PREFIX ?= /usr/local
install: build ## install both programs, with units and completions: PREFIX=/usr/local DESTDIR=
	deploy/package/install bin '$(PREFIX)' '$(DESTDIR)'

ARCHS ?= amd64 arm64
dist: go-version ## write archives, .deb packages and checksums to dist/: ARCHS="amd64 arm64" MAINTAINER="Name <address>"
	GO=$(GO) deploy/package/dist $(ARCHS)

run: build ## run a whole bank on this machine, with a shop to try it; as a cluster with NODES=3 WORKERS=2; on PostgreSQL with CORE=postgres
	exec bin/netbank-lab dev $(if $(NODES),--nodes $(NODES)) $(if $(WORKERS),--workers $(WORKERS)) $(if $(CORE),--core $(CORE))

rush: build ## watch a sale hit a small cluster for three minutes, with narration and the console; KEEP=1 leaves the bank running
	@exec bin/netbank-lab rush $(if $(KEEP),--keep)

# The system tests come first because they mostly wait: meanwhile the unit tests are compiled.
test: go-version ## run the unit and property tests, and test the real programs with browsers and crashes
	$(call stage,needs programs)
	$(call stage,system long)
	$(call stage,plain)
	$(call stage,race)

test-extra: go-version ## run what `make test` leaves out: lint, the simulator, the benchmarks' tests and the installation
	$(call stage,needs build format)
	$(call stage,benchmarks lint simulator)
	$(call stage,generated)
	$(call stage,installation)

test-long: ## both, with every seed and scenario of the simulator, more random histories, and a new seed
	@seed=$$((RANDOM + 1)); echo "TEST_SEED=$$seed"; \
	for target in test test-extra; do $(MAKE) --no-print-directory $$target SWEEP= RAPID_SEED=$$seed NETBANK_SEED=$$seed || exit; done

quick: go-version ## run the unit tests, without race detector, browsers and crashes
	$(GOTEST) -p $$((2 * $$(nproc))) -short -skip '$(APART)' $(filter-out $(SLOW),$(TESTED))

needs: ## install what the tests need besides Go
	.ci/needs

check: format lint ## check the formatting, and run go vet and staticcheck

format: go-version
	@bad=$$($(TOOL) gofumpt -l .); test -z "$$bad" || { echo "not formatted; run '$(TOOL) gofumpt -w' on:"; echo "$$bad"; exit 1; }
	@for page in $$(find . -name '*.templ'); do $(TOOL) templ fmt -log-level error -stdout $$page | cmp -s - $$page || { echo "$$page is not formatted; run '$(TOOL) templ fmt $$page'"; exit 1; }; done

lint: go-version
	$(IDLE) $(GO) vet ./...
	$(IDLE) $(TOOL) staticcheck ./...

generated:
	$(GOTEST) $(call only,$(GENERATED))

unit: go-version ## run the unit and property tests
	$(call stage,plain)
	$(call stage,race)
	$(call stage,long)

plain:
	$(GOTEST) -skip '$(APART)' $(PLAIN)

race:
	CGO_ENABLED=1 $(GOTEST) $(RACE) -p $$(($$(nproc) + 1)) -parallel 4 -skip '$(APART)' $(RACY)

race-build:
	CGO_ENABLED=1 $(IDLE) $(call compile,$(RACE) $(RACY))

long: race-build
	CGO_ENABLED=1 $(IDLE) $(GOTEST) $(RACE) $(call only,$(HISTORIES)) $(call checks,3,10)
	$(IDLE) $(GOTEST) $(call only,$(LONG))
	$(IDLE) $(GOTEST) $(call only,$(HISTORIES)) $(call checks,30,100)
	$(IDLE) $(GOTEST) ./cluster -run 'Invariants_HoldInRandomHistories$$' $(call checks,500,2000)

simulator:
	$(IDLE) $(GOTEST) $(SWEEP) -skip '$(APART)' $(SIM)

# After the build, or all would compile the same dependencies at once.
bin/netbank-%: tests/compat/testdata/%/source.tar.gz | build
	GO=$(GO) .ci/build-release $* $@

# All that the system tests need is compiled before they begin, because a compiler beside them would starve their nodes.
programs: build bin/netbank-0.1.0 bin/netbank-0.2.0 bin/netbank-0.3.0
	$(GO) build -o bin/ ./tests/testhost
	$(call compile,$(SYSTEM) $(BROWSER) $(COMPAT) $(BENCHMARK))

system: programs ## test the real programs, with browsers and crashes
	$(call stage,system-1 system-2 browser)
	$(call stage,strict)
	$(call stage,compat)

# Many system tests wait, one after the other, so each half of them has a process.
system-1:
	$(REAL) -run '^Test[A-D]' -skip '$(STRICT)' $(SYSTEM)
	$(REAL) -run '$(SMOKE)' $(BENCHMARK)

system-2:
	$(REAL) -skip '^Test[A-D]|$(STRICT)' $(SYSTEM)

browser:
	$(REAL) -skip '$(STRICT)' $(BROWSER)

strict:
	$(REAL) -p 1 -parallel 1 -run '$(STRICT)' $(SYSTEM) $(BROWSER)

compat:
	$(REAL) $(COMPAT)

benchmarks: build
	$(REAL) -skip '$(SMOKE)|$(STRICT)' $(BENCHMARK)
	$(REAL) -parallel 1 -run '$(STRICT)' $(BENCHMARK)

installation: build
	$(REAL) $(INSTALL)

screenshots: go-version needs ## save pictures of the customer pages and the console in results/screenshots, in both languages, light and dark
	@mkdir -p results/screenshots
	NETBANK_SCREENSHOTS=$(CURDIR)/results/screenshots $(GO) test -count=1 \
		-run 'TestAxeFindsNothingOnAnyPage|TestTheLineInABrowser|TestComputerAndPhone|TestConsole|TestNow' ./tests/browser

console-picture: go-version needs ## take docs/img/console.png again, of a demo cluster under load (two minutes)
	NETBANK_CONSOLE_PICTURE=$(CURDIR)/docs/img/console.png $(GO) test -count=1 -run TestPictureOfTheConsole ./tests/browser

generate: ## regenerate the Go code of the pages and of the protocol buffers; needs protoc (Debian: protobuf-compiler)
	.ci/generate frontend/web
	.ci/generate cluster/journal/command/journal.proto
	.ci/generate cluster/stream/wire/stream.proto

# One package at a time, because both write to commands.md.
reference: go-version ## regenerate docs/reference/commands.md and the flags in configuration.md from the programs' help
	$(GOTEST) -p 1 ./cmd/netbank ./cmd/netbank-lab -run TestReference_ -update

VULNFLAGS ?=
vuln: go-version ## look for known vulnerabilities in the code that netbank calls; needs the network
	$(GO) tool -modfile=.ci/vuln.mod govulncheck $(VULNFLAGS) ./...

FUZZTIME ?= 30s
fuzz: go-version ## run every fuzz target for FUZZTIME (30s)
	@set -e; for p in $$($(GO) list ./...); do \
		for f in $$($(GO) test -list '^Fuzz' $$p | grep '^Fuzz' || true); do \
			echo "$$p $$f"; $(GO) test -run '^$$' -fuzz "^$$f\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x $$p; \
		done; \
	done

SCENARIO ?=
BENCHFLAGS ?=
bench: build ## measure everything briefly, within ten minutes; the reports go to results/
	bin/netbank-lab bench $(or $(SCENARIO),all) --commit "$$(git describe --always --dirty --exclude='*' --abbrev=40 2>/dev/null)" $(BENCHFLAGS)

RUNS ?= 4
SECONDS ?=
bench-compare: go-version ## compare the speed of this tree with another commit: BASE=HEAD~1 SCENARIO=single RUNS=4 SECONDS=5 BENCHFLAGS=...
	@bench/compare --scenario '$(or $(SCENARIO),single)' --runs '$(RUNS)' $(if $(SECONDS),--seconds '$(SECONDS)') '$(BASE)' -- $(BENCHFLAGS)

SEED ?=
CHAOSFLAGS ?=
chaos: build ## inflict random faults on a running bank for SECONDS (120), and check its promises: SEED=1 CHAOSFLAGS=...
	bin/netbank-lab chaos --seconds $(or $(SECONDS),120) $(if $(SEED),--seed $(SEED)) $(CHAOSFLAGS)

chaos-bugs: go-version ## plant bugs into copies of netbank, and show that chaos finds each: BUGS="ended-session"
	GO=$(GO) internal/lab/chaos/planted $(BUGS)

peers: go-version ## check and test the comparison with other limiters (for its table: cd bench/peers && go run .)
	cd bench/peers && $(GO) vet ./... && $(GO) tool -modfile=$(CURDIR)/.ci/tools.mod staticcheck ./... && $(GO) test ./...

clean: ## remove the built programs and packages, all reports and the demo bank's data
	rm -rf bin data dist results
