# netbank. `make help` lists the targets.
SHELL := /bin/bash
GO ?= go
# `make check` runs go vet; without this it would run again, for every way of compiling.
GOTEST = $(GO) test -vet=off -timeout 20m
TOOL = $(GO) tool -modfile=.ci/tools.mod
# Packages whose tests run the real programs, some with browsers. They mostly wait, so all of them run at once.
SYSTEM = netbank/cmd/internal/e2e/browser netbank/cmd/internal/e2e/system netbank/cmd/internal/lab/benchmark
# Their tests that allow no failed request, or that have only seconds for a step. These run after the others, which use up the processors.
STRICT = TestNoRequestFails_|TestNobodyNotices|TestScaleOut|TestRule7_
# The compatibility guard and the test of the packages run them too, but also compile, which would starve the others' nodes. They run after them.
COMPILING = netbank/cmd/internal/e2e/compat netbank/cmd/internal/e2e/install
# Packages that only calculate, in one goroutine. The race detector would find nothing, and take five times as long.
PURE = netbank/bench/report netbank/bench/sim netbank/cluster/gate netbank/cluster/journal netbank/cmd/internal/e2e/repository
# Tests of package cluster that simulate days, hundreds of clusters or thousands of customers, without the race detector.
LONG = TestInvariants_HoldInRandomHistoriesOfThree|TestPrune_|TestFoundLimit_|TestLine_CustomersWhoReturnAllAtOnce|TestLine_LeaderLearns|TestLine_ACrowdThatStays|TestLine_ThoseWhoLooked
# Packages that `make quick` leaves out, because their tests run programs, wait for real time, or simulate hours.
SLOW = $(SYSTEM) netbank/bench/sim netbank/bench/external netbank/cmd/internal/e2e/% netbank/cmd/internal/agent netbank/cluster/replica netbank/core-adapter/postgres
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
quick test unit race histories pure system check format lint chaos: export GOFLAGS := $(filter-out -trimpath -gcflags=all=-dwarf=false,$(shell $(GO) env GOFLAGS 2>/dev/null)) -trimpath -gcflags=all=-dwarf=false

.DEFAULT_GOAL := help
.PHONY: help build install dist run rush quick test test-long unit race histories pure system needs
.PHONY: check format lint screenshots console-picture generate limits vuln fuzz bench bench-compare chaos chaos-bugs peers clean go-version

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

# What only calculates leaves the processors to the tests beside it that also wait, and takes what they leave idle.
test: go-version ## run all checks and tests: unit and property tests, browsers, crashes
	@$(MAKE) --no-print-directory -j 2 -O needs format
	@$(MAKE) --no-print-directory -j 2 -O race lint
	@$(MAKE) --no-print-directory -j 3 -O histories pure system

test-long: ## the same with every seed and scenario of the simulator, more random histories, and a new seed
	@seed=$$((RANDOM + 1)); echo "TEST_SEED=$$seed"; $(MAKE) --no-print-directory test SWEEP= RAPID_SEED=$$seed NETBANK_SEED=$$seed

quick: go-version ## run the unit tests, without race detector, browsers and crashes
	$(GOTEST) -p $$((2 * $$(nproc))) -short -skip '$(LONG)' $(filter-out $(SLOW),$(shell $(GO) list ./...))

needs: ## install what the tests need besides Go
	.ci/needs

check: format lint ## check the formatting, and run go vet and staticcheck

format: go-version
	@bad=$$($(TOOL) gofumpt -l .); test -z "$$bad" || { echo "not formatted; run '$(TOOL) gofumpt -w' on:"; echo "$$bad"; exit 1; }
	@for page in $$(find . -name '*.templ'); do $(TOOL) templ fmt -log-level error -stdout $$page | cmp -s - $$page || { echo "$$page is not formatted; run '$(TOOL) templ fmt $$page'"; exit 1; }; done

lint: go-version
	nice -n 19 $(GO) vet ./...
	nice -n 19 $(TOOL) staticcheck ./...

unit: race ## run the unit and property tests
	@$(MAKE) --no-print-directory -j 2 -O histories pure

race: go-version
	CGO_ENABLED=1 $(GOTEST) $(RACE) -p $$(($$(nproc) + 1)) -parallel 4 -skip '$(LONG)' $$($(GO) list ./... | grep -v -F -x $(SYSTEM:%=-e %) $(COMPILING:%=-e %) $(PURE:%=-e %))

histories:
	CGO_ENABLED=1 nice -n 19 $(GOTEST) $(RACE) ./cluster -run HistoriesOfThree $(call checks,3,10)
	nice -n 19 $(GOTEST) ./cluster -run '$(LONG)' $(call checks,30,100)
	nice -n 19 $(GOTEST) ./cluster -run 'Invariants_HoldInRandomHistories$$' $(call checks,500,2000)

pure:
	nice -n 19 $(GOTEST) $(filter-out netbank/bench/sim,$(PURE))
	nice -n 19 $(GOTEST) $(SWEEP) netbank/bench/sim

bin/netbank-%: cmd/internal/e2e/compat/testdata/%/source.tar.gz
	GO=$(GO) .ci/build-release $* $@

system: go-version build bin/netbank-0.1.0 bin/netbank-0.2.0 ## test the real programs, with browsers and crashes
	$(GO) build -o bin/ ./cmd/internal/e2e/testhost
	NETBANK_PROGRAMS=$(CURDIR)/bin $(GOTEST) -p 3 -count=1 -skip '$(STRICT)' $(SYSTEM)
	NETBANK_PROGRAMS=$(CURDIR)/bin $(GOTEST) -p 2 -count=1 -parallel 1 -run '$(STRICT)' $(SYSTEM)
	NETBANK_PROGRAMS=$(CURDIR)/bin $(GOTEST) -p 1 -count=1 $(COMPILING)

screenshots: go-version needs ## save pictures of the customer pages and the console in results/screenshots, in both languages, light and dark
	@mkdir -p results/screenshots
	NETBANK_SCREENSHOTS=$(CURDIR)/results/screenshots $(GO) test -count=1 -run 'TestAxeFindsNothingOnAnyPage|TestTheLineInABrowser|TestConsole|TestNow' ./cmd/internal/e2e/browser

console-picture: go-version needs ## take docs/img/console.png again, of a demo cluster under load (two minutes)
	NETBANK_CONSOLE_PICTURE=$(CURDIR)/docs/img/console.png $(GO) test -count=1 -run TestPictureOfTheConsole ./cmd/internal/e2e/browser

generate: ## regenerate the Go code of the pages and of the protocol buffers; needs protoc (Debian: protobuf-compiler)
	.ci/generate frontend/web
	.ci/generate cluster/journal/command/journal.proto
	.ci/generate cluster/stream/wire/stream.proto

limits: ## regenerate docs/reference/limits.md
	$(GO) test ./cmd/internal/e2e/repository -run Limits -update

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
	GO=$(GO) cmd/internal/lab/chaos/planted $(BUGS)

peers: go-version ## check and test the comparison with other limiters (for its table: cd bench/peers && go run .)
	cd bench/peers && $(GO) vet ./... && $(GO) tool -modfile=$(CURDIR)/.ci/tools.mod staticcheck ./... && $(GO) test ./...

clean: ## remove the built programs and packages, all reports and the demo bank's data
	rm -rf bin data dist results
