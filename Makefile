# Everything a developer or CI runs. `make help` lists the targets.
.DEFAULT_GOAL := help
SHELL := bash
# Go 1.26 has known vulnerabilities in HTTP/2.
export GOTOOLCHAIN := go1.27.3
# Static binaries, without a C compiler. A comment on the same line would add a space to the value.
export CGO_ENABLED := 0
# Tests and programs then share the build cache, and binaries contain no local paths.
export GOFLAGS := -trimpath $(GOFLAGS)
export UNDERLAY_SCREENSHOTS ?= $(CURDIR)/bin/screenshots
BUILD := go build -ldflags '-s -w'
# make lint runs vet.
TEST := go test -vet=off -timeout 40m $(EVENTS)
# For tests with real peers. They run every time, because each run takes another course.
TEST_PROGRAMS := BUILT_PROGRAMS=underlay $(TEST) -count 1
CORES = $(shell getconf _NPROCESSORS_ONLN)
DEV_FLAGS ?=
# test-changed looks at the changes since this commit.
BASE ?= $(shell git rev-parse -q --verify '@{upstream}' 2>/dev/null || git rev-parse -q --verify main || echo HEAD)
FUZZ ?= 10 60
# The release from which test-boot upgrades: a number in test/releases, a commit, or empty for none.
PREVIOUS ?= 0.5
BOOT ?=
VULNDB ?= https://vuln.go.dev

# No target is a file.
.PHONY: $(shell awk -F: '/^[a-z-]+:/ {print $$1}' $(MAKEFILE_LIST))

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-15s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: ## build bin/underlay
	$(BUILD) -o bin/underlay ./cmd/underlay

dev: build ## build and run a three-peer cluster on this machine (DEV_FLAGS='--dir DIR' keeps its data)
	@exec bin/underlay dev $(DEV_FLAGS)

stock: ## build the stock clients bin/ipfs and bin/ipfs-cluster-ctl
	$(BUILD) -o bin/ipfs github.com/ipfs/kubo/cmd/ipfs
	cd internal/tools/cluster && $(BUILD) -o $(CURDIR)/bin/ipfs-cluster-ctl github.com/ipfs-cluster/ipfs-cluster/cmd/ipfs-cluster-ctl

test: lanes ## run the unit tests and the tests with real clusters
test-more: lanes ## run the rest of make check: faults, upgrades, browsers, stock programs, deploy-check, and a part of race and fuzz
test-changed: lanes ## run the linter and the tests nearest to your changes (BASE=COMMIT)
lint: lanes ## check formatting, vet, staticcheck, the rules of the tree and the links of the docs
check: lanes ## what CI runs: lint, test and test-more
test test-more test-changed lint check:
	@:

# The lanes of each goal, in an order that puts waiting lanes beside busy ones.
# The lanes of all given goals share the processors, and one line of totals.
# A lane that does not wait for build starts before all others.
LANES.test := lane-clusters lane-units
LANES.test-more := lane-stock lane-browsers lane-faults lane-deploy lane-race lane-fuzz
LANES.lint := lane-linters lane-rules
LANES.test-changed := $(LANES.lint) lane-changed-suites lane-changed-units
LANES.check := $(LANES.lint) $(LANES.test) $(LANES.test-more)
# Dozens of peers share the processors. On Linux they need a quarter less processor time if a waking thread does not
# interrupt a running one, and if timers may be a millisecond late. All children of the shell inherit both.
BATCH = { chrt --batch --pid 0 $$$$ && echo 1000000 >/proc/self/timerslack_ns; } 2>/dev/null
lanes:
	@go build -o bin/runner ./test/runner
	@$(BATCH); $(if $(filter test-changed,$(MAKECMDGOALS)),changed=$$(go run ./test/changed $(BASE)) &&) \
	GOGC=300 GOFLAGS="$$GOFLAGS \"-toolexec='$(CURDIR)/internal/tools/keep-linked.sh'\"" bin/runner \
		make --no-print-directory -k -j$$(($(CORES) / 2 + 1)) EVENTS=-json CHANGED="$$changed" \
		$(foreach goal,$(MAKECMDGOALS),$(LANES.$(goal)))

# Tests that need browsers or other projects' programs: whole packages, and individual tests in other packages.
BROWSERS := ./test/uitest ./test/browser ./test/sites
COMPARISONS := ./test/restdiff ./test/rpcdiff
STOCK := ./test/stock ./test/monitoring
OBJECTS := ./test/s3test
WEEK := ./test/week
CLIENTS := ^Test(PagesInABrowser|ClientExamples|PinningServiceCompliance|Suite|Tools|MinIO)$$
# Cluster tests with repeated faults, attacks or the previous release.
FAULTS := ^Test(Faults|FaultsWithTimeLimits|Attack|KillsDuringBackupJobs|WhatIsCompleteRestores|UpgradeAndRollback|NewMixedCluster|Week)$$
RULES := ./test/docs ./test/lint
# These have targets of their own.
ELSEWHERE := ./test/itest ./test/deploy ./test/boottest ./test/kubetest ./bench
UNITS = $(filter-out $(BROWSERS) $(COMPARISONS) $(STOCK) $(OBJECTS) $(WEEK) $(RULES) $(ELSEWHERE),$(patsubst $(shell go list -m)/%,./%,$(shell go list ./...)))
# Tests mostly wait, so more of them run in parallel than there are CPUs. Many more would cost time, because waiting peers work too.
PARALLEL = -parallel $$(($(CORES) + 5))
# Files in memory are cheaper, if there is room and programs may run there. The faults keep the slow syncs of a disk.
MEMORY = $(shell findmnt -nbo AVAIL,OPTIONS /dev/shm 2>/dev/null | awk '$$1 > 8e9 && !/noexec/ { print "/dev/shm"; exit }')
$(addprefix lane-,clusters units browsers comparisons stock changed-units changed-suites): \
	export TMPDIR := $(or $(TMPDIR),$(MEMORY),/tmp)

lane-clusters: build
	@$(TEST_PROGRAMS) $(PARALLEL) -skip '$(CLIENTS)|$(FAULTS)' ./test/itest
lane-faults: build
	@$(TEST_PROGRAMS) -p 2 -parallel $$(($(CORES) + 1)) -run '$(FAULTS)' ./test/itest $(WEEK)
# The tests of S3 and the contract tests run the program. They look at its file, so Go's test cache notices a change.
lane-units: build
	@BUILT_PROGRAMS=underlay $(TEST) -p $$(($(CORES) / 2 + 3)) -parallel $$(($(CORES) + 1)) -skip '$(CLIENTS)' $(OBJECTS) $(UNITS)
lane-browsers: build
	@$(TEST_PROGRAMS) -p 1 $(BROWSERS)
lane-comparisons: build
	@$(TEST_PROGRAMS) -p 2 $(COMPARISONS)
# Both commands mostly wait, so they share a lane.
lane-stock: build
	@$(TEST_PROGRAMS) -p 2 $(STOCK) & \
	$(TEST_PROGRAMS) -p 1 -run '$(CLIENTS)' ./test/itest $(OBJECTS); status=$$?; wait $$! && exit $$status
# The comparisons share this lane. Alone at the end of a run, they would leave half of the processors idle.
lane-deploy: build
	@$(MAKE) -o build lane-comparisons & \
	$(MAKE) -o build deploy-check; status=$$?; wait $$! && exit $$status
lane-fuzz: build
	internal/tools/fuzz.sh 2 600 6
lane-linters:
	@unformatted=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$unformatted" || { echo "not formatted: $$unformatted"; exit 1; }
	@! LC_ALL=C.UTF-8 git grep -nP "^(?!.*[\`\"']).{101}" -- '*.go' || { echo "wrap these lines at 100 columns"; exit 1; }
	internal/tools/layers.sh
	go vet ./...
	@cd internal/tools && go build -o ../../bin/staticcheck honnef.co/go/tools/cmd/staticcheck
	bin/staticcheck ./...
lane-rules:
	@$(TEST) $(RULES)
	@$(TEST) -run '^Test(ResourcesHaveContracts|ChangesAreAudited)$$' ./cmd/underlay

# CHANGED has the words that test/changed prints.
changed = $(patsubst $(1)%,%,$(filter $(1)%,$(CHANGED)))
lane-changed-units: build
	@$(if $(call changed,./),BUILT_PROGRAMS=underlay $(TEST) $(filter ./%,$(CHANGED)),echo "the changes affect no unit test")
lane-changed-suites: build $(if $(filter suite=./test/deploy,$(CHANGED)),package)
	@$(if $(call changed,suite=),$(TEST_PROGRAMS) $(PARALLEL) -run "^($$(tr ' ' '|' <<<'$(call changed,test=)'))$$" \
		$(call changed,suite=),echo "the changes affect no cluster test")

test-rpc: build ## compare the RPC API with a plain kubo's, request by request
	$(TEST_PROGRAMS) ./test/rpcdiff

test-rest: build ## compare the REST API, its Go client and ipfs-cluster-ctl with a stock cluster, request by request
	$(TEST_PROGRAMS) ./test/restdiff

test-s3: ## test S3 with an SDK, restic, rclone, mc and versitygw's suite, and compare it with MinIO (S3_SUITE=all S3_FILES=100000 S3_MIB=1000)
	go test -v -count 1 -timeout 1h ./test/s3test

test-sites: build ## publish default builds of Vite, Hugo, Astro, Next and MkDocs, and visit them in a browser
	UNDERLAY_ALL_SITES=1 $(TEST_PROGRAMS) -v ./test/sites

fuzz: ## run every fuzz target for so many seconds, all of them for no more than so many (FUZZ='10 60')
	internal/tools/fuzz.sh $(FUZZ)

fault: ## run the long fault tests, for several hours; each fault-* target is one part (UNDERLAY_SEED=n replays)
	@$(MAKE) --no-print-directory -j1 -k fault-clusters fault-outside fault-network fault-shapes fault-week fault-consensus fault-fuzz

SHAPES := ^Test(FaultsOnNetworks|DeadConnections|SlowConnections|Network)
FAULT := UNDERLAY_FAULT=1 go test -v -count 1
fault-clusters: build ## the cluster tests with large inputs and many kills, upgrades and, as root, power cuts
	$(FAULT) -parallel 1 -timeout 180m -skip '^TestFaultsFromOutside$$|$(SHAPES)' ./test/itest
fault-outside: build ## half an hour of faults of disks, networks and processes (root; UNDERLAY_FAULT_TIME=30m)
	$(FAULT) -timeout 90m -run '^TestFaultsFromOutside$$' ./test/itest
fault-network: build ## an imitation of the public IPFS network that loses each service in turn (root)
	BUILT_PROGRAMS=underlay $(FAULT) -timeout 60m -run '^TestPublicNetwork' ./test/stock
fault-shapes: build ## members behind NAT, in containers, far apart, and behind a firewall that forgets connections (root)
	$(FAULT) -timeout 60m -run '$(SHAPES)' ./test/itest
fault-week: build ## half an hour of all features at once, against a model (UNDERLAY_FAULT_TIME=30m)
	$(FAULT) -parallel 1 -timeout 90m ./test/week
fault-consensus: ## many more seeds for the simulations of the consensus, the mover, the collector and crashes of the block store, and the gateway's large inputs
	$(FAULT) -timeout 180m ./consensus/... ./gateway ./peer/pins/mover ./peer/ipfs ./peer/ipfs/packs
fault-fuzz: ## two hours of fuzzing
	internal/tools/fuzz.sh 600 7200

race: race-units race-peers ## run the unit tests and real peers with the race detector (needs a C compiler)

RACE := -race -modfile bin/race/go.mod
race-mod:
	internal/tools/race-mod.sh bin/race
race-units: race-mod
	CGO_ENABLED=1 $(TEST) $(RACE) -short -skip ^TestContract $(UNITS)
# The part that CI runs: concurrent packages that need neither kubo nor a libp2p host, and so build quickly.
lane-race: build
	@CGO_ENABLED=1 $(TEST) -race -short ./client ./consensus/raftstore ./gateway/hot ./peer/coalesce ./peer/members/genesis \
		$(addprefix ./internal/,httpserver logging metrics peerstate request syncs)
# A test may not notice a peer's report, so the peers write theirs to files.
race-peers: race-mod
	rm -f bin/race/report.*
	CGO_ENABLED=1 go build $(RACE) -o bin/underlay ./cmd/underlay
	export GORACE=log_path=$(CURDIR)/bin/race/report; \
	$(TEST_PROGRAMS) -run 'Add|Pin|Copies' -skip '$(CLIENTS)' ./test/itest && \
	$(TEST_PROGRAMS) -p 1 -skip '$(CLIENTS)' $(OBJECTS) $(WEEK); \
	status=$$?; ! cat bin/race/report.* 2>/dev/null && exit $$status

bench: build ## print the figures: start, memory, binary size, add of 256 MiB
	go test -run '^$$' -bench . -skip BenchmarkAttack -benchtime 1x -timeout 15m ./test/itest

bench-limits: build ## run the tests that have limits on time with those limits, one by one; needs a quiet machine
	UNDERLAY_TIMED=1 $(TEST_PROGRAMS) -v -p 1 -parallel 1 ./test/itest ./test/uitest \
		-run '^Test(FaultsWithTimeLimits|LongListOfManyFiles|LimitsOfInputs|Events|Overview|Office)$$'

bench-attack: build ## print the latency of a good client before and during attacks on the gateway
	UNDERLAY_FAULT=1 go test -run '^$$' -bench Attack -benchtime 1x -timeout 30m ./test/itest

# Comparisons with other software. The values in parentheses are the defaults.
bench-pins: ## compare pins with the stock three peers (BENCH_PINS=10000 BENCH_ROUNDS=3 BENCH_KILLS=5)
bench-rpc: ## compare add, pin/add and cat through a balancer with the stock three peers (BENCH_ROUNDS=3)
bench-names: ## compare keys and names with a plain single kubo (BENCH_ROUNDS=5)
bench-files: ## compare the files commands through three peers with a plain single kubo (BENCH_ROUNDS=1)
bench-gateway: ## compare the gateway with a bare net/http server, nginx and a plain kubo, and a website with nginx and Caddy (BENCH_ROUNDS=5)
bench-observe: ## what it costs writes that the peers are scraped by Prometheus and traced (BENCH_ROUNDS=100)
bench-grow: ## what requests and idle peers cost with 3, 6 and 12 peers (BENCH_ROUNDS=3)
bench-drain: ## compare a drain with a plain copy between two peers (BENCH_ROUNDS=3)
bench-size: ## compare a peer with millions of blocks with a plain kubo (BENCH_BLOCKS=200000,2000000; docs/benchmarks.md has more)
bench-join: ## what it costs a peer to join a cluster with many pins (BENCH_PINS=100000)
bench-previous: ## compare writes, failovers and idle peers with the previous release (BENCH_ROUNDS=5)
bench-grow bench-drain bench-size bench-join bench-previous \
bench-pins bench-rpc bench-names bench-files bench-gateway bench-observe: bench-%: build
	go test -run '^$$' -bench '(?i)$*' -benchtime 1x -timeout 6h ./bench

bench-s3: build ## compare S3 with three MinIO servers and the previous release, and private buckets with those on IPFS (BENCH_ROUNDS=5)
	BUILT_PROGRAMS=underlay go test -exec 'unshare --net --map-root-user' -run '^$$' -bench S3 -benchtime 1x -timeout 1h ./test/s3test

bench-backup: build ## compare backups with restic's, and measure them with a million objects (BENCH_ROUNDS=3 BENCH_OBJECTS=1000000)
	BUILT_PROGRAMS=underlay go test -run '^$$' -bench Backup -benchtime 1x -timeout 2h ./test/s3test

bench-network: build ## compare announcements with a plain kubo and five stock peers (root; BENCH_ROUNDS=5 BENCH_PINS=20000 BENCH_FILES=50000)
	BUILT_PROGRAMS=underlay go test -run '^$$' -bench PublicNetwork -benchtime 1x -timeout 2h ./test/stock

bench-console: build ## print how soon the console shows, with a million pins (BENCH_PINS=1000000 BENCH_ROUNDS=9)
	go test -run '^$$' -bench Console -benchtime 1x -timeout 1h ./test/uitest

package: build ## build bin/underlay_VERSION_ARCH.deb and .rpm, for Linux (ARCH=arm64 for Graviton)
	cd deploy/package && go build -o ../../bin/nfpm github.com/goreleaser/nfpm/v2/cmd/nfpm
	deploy/package/package.sh bin $(ARCH)

release: ## make the archives, packages and sums of the tag that is checked out, in bin/release
	cd deploy/package && go build -o ../../bin/nfpm github.com/goreleaser/nfpm/v2/cmd/nfpm
	deploy/package/release.sh bin/release "$$(git describe --tags --exact-match)"

dev-lb: build ## run the three-peer cluster behind HAProxy, as behind the load balancers on AWS: one endpoint on 5001, 9095 and 8080
	@exec deploy/local/dev-lb $(DEV_FLAGS)

deploy-check: package ## check templates, user data, scripts, units and packages of deploy (skips what has no tool here, and says so)
	$(TEST_PROGRAMS) ./test/deploy

test-boot: package ## boot machines with the user data of deploy/aws, and break them (root; BOOT=TEST runs one)
	UNDERLAY_BOOT=1 UNDERLAY_BOOT_PREVIOUS=$(PREVIOUS) go test -v -count 1 -timeout 90m -run '$(BOOT)' ./test/boottest

test-kubernetes: ## build the image, and run it and the Helm chart on three real Kubernetes nodes (root)
	unshare --mount test/kubetest/images.sh bin/images
	go test -v -count 1 -timeout 60m -exec $(CURDIR)/test/kubetest/cluster.sh ./test/kubetest

fmt: ## format the source
	gofmt -w $$(git ls-files '*.go')

vulncheck: ## look for known vulnerabilities in what is linked (VULNDB=file:///DIR for a copy of the database)
	cd internal/tools && go build -o ../../bin/govulncheck golang.org/x/vuln/cmd/govulncheck
	go build -o bin/underlay-symbols ./cmd/underlay
	bin/govulncheck -db $(VULNDB) -mode binary bin/underlay-symbols
