# netbank. `make help` lists the targets.
SHELL := /bin/bash
GO ?= go
TOOL = $(GO) tool -modfile=.ci/tools.mod

# A test file declares its tier with one of these build tags, or has none and runs in process. See CONTRIBUTING.md.
# No dependency may use one of them, as go-msgpack does "generated", or the product would be compiled again.
TAGS = slow,smoke,external,system,browser,strict,compat,benchmarks,simulator,codegen,install,systemd,kubernetes
# A running cluster is upgraded from the previous release, which alone has its source among its fixtures.
PREVIOUS = $(patsubst tests/compat/testdata/%/source.tar.gz,%,$(wildcard tests/compat/testdata/*/source.tar.gz))
# `make lint` runs go vet; without -vet=off it would run again, for every way of compiling. Go's cache of results does not know the seed.
GOTEST = $(GO) test -vet=off -timeout $(if $(SWEEP),20m,1h) $(if $(and $(SWEEP),$(filter 1,$(RAPID_SEED))),,-count=1)
# $(call tier,TAG) runs the tests of a tier. Their results are not cached, because Go cannot see what other programs do.
tier = NETBANK_PROGRAMS=$(CURDIR)/bin .ci/tier $1 $(GOTEST) $(SWEEP) -count=1 -tags $(TAGS)
# Packages without tests are left out, because `go test` would compile them and all that they import.
tested = $(shell $(GO) list $1 -e -f '{{if or .TestGoFiles .XTestGoFiles .Error}}{{.ImportPath}}{{end}}' ./...)
# The lab's own packages, which `make test-lab` tests. bench/audit is not among them, because the product's tests rely on its verdict.
LAB = bench/demo bench/external bench/flow bench/generator bench/load bench/machine bench/people bench/ports bench/report bench/scenario bench/sim
LAB += core-adapter/internal/labcore core-adapter/postgres core-adapter/simulated% internal/lab% tests/testhost
PRODUCT_TESTS = $(filter-out $(addprefix netbank/,$(LAB)),$(call tested))
LAB_TESTS = $(filter $(addprefix netbank/,$(LAB)),$(call tested))
# Packages whose own goroutines share state. The race detector compiles a package again, and its tests take five times as long. It reaches the
# handlers and the wiring of a node through tests/system. `make test-long` takes all packages.
CONCURRENT = cluster cluster/membership cluster/monitor cluster/peer cluster/replica cluster/scaling cluster/stream session session/derive
CONCURRENT += core-adapter/corehttp core-adapter/corelink core-adapter/guard frontend/edge frontend/message frontend/partner/webhook frontend/risk
CONCURRENT += internal/agent internal/dialer internal/failover internal/feed internal/logqueue internal/notices internal/oidc tests/system
CONCURRENT += bench/generator bench/load bench/people core-adapter/simulated core-adapter/simulated/ledger internal/lab/balancer internal/lab/harness
RACE_TESTS = $(if $(SWEEP),$(addprefix ./,$(CONCURRENT)),$(call tested,$(RACE)))

# The seed of all random choices in tests. `make test-long` draws a new one.
TEST_SEED ?= 1
export RAPID_SEED ?= $(TEST_SEED)
export NETBANK_SEED ?= $(TEST_SEED)
# After `. bank/operator/env`, the tests' commands would reach that bank, with its credentials.
unexport NETBANK_OPERATOR NETBANK_OPERATOR_TOKEN_FILE NETBANK_OPERATOR_CA NETBANK_OPERATOR_CERT NETBANK_OPERATOR_KEY
# With -short, the simulator runs a sample, and the tests that call long.Only are skipped. `make test-long` gives no flag.
SWEEP ?= -short
BASE ?= HEAD~1
# Only the race detector needs cgo. All else is compiled without it, so that less is compiled twice.
export CGO_ENABLED = 0
# With cgo, Pebble would bring a C library that the product does not use, and that takes long to compile.
RACE = -race -tags pebblegozstd
# Compiling is half of the tests' time. It takes 40 % less without information for debuggers, with one thread for each package, and with
# fewer garbage collections. With -trimpath, a copy of this tree is not compiled again. `build` has the same flags, so that the product is
# compiled once; `dist` has its own.
GCFLAGS = '-gcflags=all=-dwarf=false -c=1'
TESTING = build test test-lab test-all unit unit-build slow scorecard smoke external race race-build programs system system-1 system-2 browser strict compat
TESTING += test-systemd test-kubernetes purego benchmarks installation simulator generated check format lint chaos chaos-sick hard-day orders-bugs
$(TESTING): export GOFLAGS := $(filter-out -trimpath $(GCFLAGS),$(shell $(GO) env GOFLAGS 2>/dev/null)) -trimpath $(GCFLAGS)
build programs unit unit-build test-lab slow race race-build simulator scorecard generated format lint: export GOGC ?= 400
# $(call stage,TARGETS) makes targets at the same time, and prints how long they took.
stage = +@.ci/stage '$1' $(MAKE) --no-print-directory $(if $(word 2,$1),-O $(if $(filter -j%,$(MAKEFLAGS)),,-j 4)) $1
# What only calculates takes the processor time that the tests of the real programs leave idle. Even with `nice -n 19`, it would compete
# with a bank's password hashes.
IDLE = chrt --idle 0
# $(call compile,FLAGS PACKAGES) compiles tests without linking or running them.
compile = $(GO) list -export -test -f '{{""}}' $1

.DEFAULT_GOAL := help
.PHONY: $(TESTING) help install dist reference run rush test-long needs processes calculations chaos-samples chaos-sample chaos-sick-sample
.PHONY: screenshots console-picture generate vuln fuzz bench bench-compare chaos-bugs clean go-version

help: ## list the targets
	@awk -F':.*## ' '/^[a-z-]+:.*## /{printf "  make %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

go-version:
	@$(GO) version >/dev/null 2>&1 || { echo "netbank needs Go 1.27 or newer; no '$(GO)' command was found. See https://go.dev/doc/install" >&2; exit 2; }
	@v=$$($(GO) env GOVERSION | sed 's/^go//; s/[^0-9.].*//'); \
	[ "$$(printf '%s\n' 1.27 "$$v" | sort -V | head -n1)" = 1.27 ] || { echo "netbank needs Go 1.27 or newer; this is Go $$v. See https://go.dev/doc/install" >&2; exit 2; }

build: go-version ## build bin/netbank and bin/netbank-lab
	$(GO) build -o bin/ ./cmd/netbank ./cmd/netbank-lab

PREFIX ?= /usr/local
install: build ## install both programs, with units, completions and the reference of commands: PREFIX=/usr/local DESTDIR=
	GO=$(GO) deploy/package/install bin '$(PREFIX)' '$(DESTDIR)'

ARCHS ?= amd64 arm64
dist: go-version ## write archives, .deb packages and checksums to dist/: ARCHS="amd64 arm64" MAINTAINER="Name <address>"
	GO=$(GO) deploy/package/dist $(ARCHS)

run: build ## run a whole bank on this machine, with a shop to try it; as a cluster with NODES=3 WORKERS=2; on PostgreSQL with CORE=postgres; with a simulated identity provider with SIGN_IN=provider
	exec bin/netbank-lab dev $(if $(NODES),--nodes $(NODES)) $(if $(WORKERS),--workers $(WORKERS)) $(if $(CORE),--core $(CORE)) $(if $(SIGN_IN),--sign-in $(SIGN_IN))

rush: build ## watch a sale hit a small cluster for three minutes, with narration and the console; KEEP=1 leaves the bank running
	@exec bin/netbank-lab rush $(if $(KEEP),--keep)

test: go-version ## run the product's tests in process, and a smoke test of the real programs; needs Go alone
	$(call stage,unit-build)
	$(call stage,unit)
	$(call stage,smoke)
	@echo "Left out, and run by 'make test-all': the lab's tests, the slow tests, the race detector, outside programs (PostgreSQL, HAProxy,"
	@echo "tshark), killed processes, browsers, old releases, the benchmarks, the simulator, generated code, the installation, lint and chaos."
	@[ $$UID = 0 ] || echo "Also left out, because they need root: the tests that mount a full disk or give files away."

test-lab: go-version ## run the tests in process of netbank-lab's own packages; needs Go alone
	@$(GOTEST) -p $$((2 * $$(nproc))) $(LAB_TESTS)

# The tests with processes mostly wait, so what only calculates runs beside them. Of that, the slow tests alone have time-outs. They
# run beside chaos, which leaves most of the machine idle.
test-all: test ## also the lab, the slow tests, the race detector, processes, browsers, old releases, lint and chaos; installs what they need
	$(call stage,needs programs format)
	$(call stage,processes calculations)
	$(call stage,chaos-samples slow)
	$(call stage,race)
	$(call stage,test-lab external generated purego)
	@[ -z '$(SWEEP)' ] || { echo "Left out, and run by 'make test-long': the race detector on more packages, most seeds of the simulator, and"; .ci/long-tests; }

processes:
	$(call stage,system)
	$(call stage,benchmarks)
	$(call stage,installation)

calculations:
	$(call stage,lint)
	$(call stage,race-build)
	$(call stage,simulator)

chaos-samples:
	$(call stage,chaos-sample)
	$(call stage,chaos-sick-sample)

# The second run restarts its one node while a backlog stands. In a starved cluster, none would stand so soon.
chaos-sample:
	@$(MAKE) --no-print-directory chaos SECONDS=45 SEED=11
	@$(MAKE) --no-print-directory chaos SECONDS=45 SEED=53 CHAOSFLAGS='--backlog --nodes=1 --workers=0 --faults=kill,core-twice,core-loses,clock-slew'

chaos-sick-sample:
	@$(MAKE) --no-print-directory chaos-sick SICK=slow-disk@leader,closed-in@follower,closed-log@leader,slow-names@worker,wrong-clock@leader,paused-stepped@all

test-long: ## test-all with the longest tests, all packages under the race detector, every benchmark, JMeter, wrk, vegeta and Keycloak, every seed and scenario of the simulator, four times as many random histories, and a new seed
	@seed=$$((RANDOM + 1)); echo "TEST_SEED=$$seed"; \
	$(MAKE) --no-print-directory test-all SWEEP= RAPID_CHECKS=400 RAPID_SEED=$$seed NETBANK_SEED=$$seed

test-systemd: build bin/netbank_0.7.0.deb ## install, break, upgrade and remove a bank on machines with a real systemd; needs root, and installs what else it needs
	.ci/needs-systemd
	$(call tier,systemd) -v -timeout 40m

test-kubernetes: build ## follow the page on Kubernetes under a real kubelet, and break the bank; needs root and micromamba, and installs what else it needs
	GO=$(GO) .ci/needs-kubernetes
	$(call tier,kubernetes) -v -timeout 40m

# The release's fixtures lack the files of its package, so this needs git's history.
bin/netbank_0.7.0.deb: | build
	set -eo pipefail; source=$$(mktemp -d); trap 'rm -rf "$$source"' EXIT; git archive 61ad8071 | tar -x -C "$$source"; \
	GO=$(GO) "$$source/deploy/package/dist" $$($(GO) env GOARCH); mv "$$source"/dist/*.deb $@

needs: ## install what `make test-all` needs besides Go
	GO=$(GO) .ci/needs $(if $(SWEEP),,--long)

check: format lint ## check the formatting, and run go vet and staticcheck

format: go-version
	@bad=$$($(TOOL) gofumpt -l .); test -z "$$bad" || { echo "not formatted; run '$(TOOL) gofumpt -w' on:"; echo "$$bad"; exit 1; }
	@for page in $$(find . -name '*.templ'); do $(TOOL) templ fmt -log-level error -stdout $$page | cmp -s - $$page || { echo "$$page is not formatted; run '$(TOOL) templ fmt $$page'"; exit 1; }; done

lint: go-version
	$(IDLE) $(GO) vet -tags $(TAGS) ./...
	$(IDLE) $(TOOL) staticcheck -tags $(TAGS) ./...

generated: build
	$(call tier,codegen)

# The password hash as it is built for all other machines than linux/amd64.
purego:
	$(GOTEST) -tags purego -run 'Argon2id|TestKey' ./session/derive

unit-build:
	$(call compile,$(PRODUCT_TESTS))

# Some packages mostly wait, so more run at once than there are processors.
unit: go-version ## run the product's tests in process; those whose code is unchanged are not repeated
	@$(GOTEST) -p $$((2 * $$(nproc))) $(PRODUCT_TESTS)

# Without -short, with which rapid would try only a fifth of its histories.
slow: go-version ## run the tests in process that take too long for `make test`
	$(IDLE) .ci/tier slow $(GOTEST) -tags slow

smoke: build
	$(call tier,smoke)

external: go-version
	.ci/tier external $(GOTEST) -count=1 -tags external

# One thread for each package, because the detector can crash when two threads fire virtual timers at once (golang/go#78156).
# With -short, rapid tries a fifth of the histories that it has tried in `make unit`.
race: ## run the tests in process under the race detector, in the packages whose goroutines share state
	@CGO_ENABLED=1 $(GOTEST) $(SWEEP) $(RACE) -cpu 1 -p $$(($$(nproc) + 1)) -parallel 4 $(RACE_TESTS)

race-build:
	@CGO_ENABLED=1 $(IDLE) $(call compile,$(RACE) $(RACE_TESTS))

simulator:
	$(IDLE) .ci/tier simulator $(GOTEST) -tags simulator $(SWEEP)

scorecard: go-version ## simulate the installed gate in every scenario, and write bench/sim/scorecard.txt
	$(GOTEST) -tags simulator ./bench/sim -run TestScorecardIsFresh -update

# After the build, or all would compile the same dependencies at once.
bin/netbank-%: tests/compat/testdata/%/source.tar.gz | build
	GO=$(GO) .ci/build-release $* $@

# All that the system tests need is compiled before they begin, because a compiler beside them would starve their nodes.
programs: build $(addprefix bin/netbank-,$(PREVIOUS))
	$(GO) build -o bin/ ./tests/testhost
	$(call compile,-tags $(TAGS) ./tests/... ./internal/lab/benchmark)

# The browsers need both processors. Beside the system tests, each would starve the other.
system: programs ## test the real programs, with crashes, browsers, the data of all releases, and an upgrade from the previous one
	$(call stage,system-1 system-2)
	$(call stage,browser)
	$(call stage,strict)
	$(call stage,compat)

# Many system tests wait, one after the other, so each half of them has a process.
system-1 system-2:
	$(call tier,system:$(@:system-%=%)/2)

browser:
	$(call tier,browser)

compat:
	$(call tier,compat)

strict:
	$(call tier,strict) -p 1 -parallel 1

benchmarks: build
	$(call tier,benchmarks)

installation: build
	$(call tier,install)

screenshots: go-version needs ## save pictures of the customer pages and the console in results/screenshots, in both languages, light and dark
	@mkdir -p results/screenshots
	NETBANK_SCREENSHOTS=$(CURDIR)/results/screenshots $(GO) test -tags browser -count=1 \
		-run 'TestAxeFindsNothingOnAnyPage|TestTheLineInABrowser|TestComputerAndPhone|TestConsole|TestNow|TestOIDCProvider' ./tests/browser

console-picture: go-version needs ## take docs/img/console.png again, of a demo cluster under load (two minutes)
	NETBANK_CONSOLE_PICTURE=$(CURDIR)/docs/img/console.png $(GO) test -tags browser -count=1 -run TestPictureOfTheConsole ./tests/browser

generate: ## regenerate the Go code of the pages and of the protocol buffers; needs protoc (Debian: protobuf-compiler)
	.ci/generate frontend/web
	.ci/generate cluster/journal/command/journal.proto
	.ci/generate cluster/stream/wire/stream.proto

reference: build ## write the help of all commands to results/commands.md
	@mkdir -p results
	GO=$(GO) deploy/package/reference bin >results/commands.md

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

chaos-sick: build ## give one node a fault that lasts for SECONDS (25), and check that payments go on: SICK=slow-disk@leader
	bin/netbank-lab chaos --seconds $(or $(SECONDS),25) --sick $(or $(SICK),all) $(CHAOSFLAGS)

hard-day: build ## give one bank debits, customers, a sale and one lasting fault after the other, for SECONDS (3600); the chart goes to results/
	bin/netbank-lab chaos --sick day --seconds $(or $(SECONDS),3600) --rate 25 --data-dir results/hard-day-$$(date +%s) $(CHAOSFLAGS)

chaos-bugs: go-version ## plant bugs into copies of netbank, and show that chaos finds each: BUGS="ended-session"
	GO=$(GO) internal/lab/chaos/planted $(BUGS)

orders-bugs: go-version ## plant a bug for each rule of tests/orders, and show that it finds each: BUGS="forgotten-key"
	GO=$(GO) tests/orders/planted $(BUGS)

clean: ## remove the built programs and packages, all reports and the demo bank's data
	rm -rf bin data dist results
