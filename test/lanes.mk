# The lanes of make test, test-all, test-more, test-changed, lint and check: groups of tests that run side by side.

# test-changed looks at the changes since this commit.
BASE ?= $(shell git rev-parse -q --verify '@{upstream}' 2>/dev/null || git rev-parse -q --verify main || echo HEAD)
CORES = $(shell getconf _NPROCESSORS_ONLN)

test-more: ## run the rest of make check: faults, upgrades, browsers, stock programs, deploy-check, and a part of race and fuzz
test-all test-more test-changed lint check: lanes
	@:
test: lanes
	@$(if $(filter test-all check,$(MAKECMDGOALS)),:,echo "These were the quick tests. To run all of them: make test-all")

# The lanes of each goal, in an order that puts waiting lanes beside busy ones.
# The lanes of all given goals share the processors, and one line of totals. A lane of several goals runs once.
# A lane that does not wait for build starts before all others.
LANES.test := lane-quick-clusters lane-quick-units
LANES.test-all := $(LANES.test) lane-clusters lane-units
LANES.test-more := lane-stock lane-browsers lane-faults lane-deploy lane-race-units lane-race-peers lane-fuzz
LANES.lint := lane-linters lane-rules
LANES.test-changed := $(LANES.lint) lane-changed-suites lane-changed-units
LANES.check := $(LANES.lint) $(LANES.test-all) $(LANES.test-more)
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
CLIENTS := ^Test(PagesInABrowser|ClientExamples|PinataPage|PinningServiceCompliance|Suite|Tools|MinIO)$$
# Cluster tests with repeated faults, attacks or the previous release.
FAULTS := ^Test(Faults|FaultsWithTimeLimits|Attack|KillsDuringBackupJobs|WhatIsCompleteRestores|UpgradeRollbackAndFinish|NewMixedCluster|GatewayKeysBesideThePreviousRelease|Week)$$
RULES := ./test/docs ./test/lint
# These have targets of their own.
ELSEWHERE := ./test/itest ./test/deploy ./test/boottest ./test/dockertest ./test/kubetest ./bench
# Before make 4.4, $(shell) gets no exported variables.
GO_LIST = GOTOOLCHAIN=$(GOTOOLCHAIN) GOSUMDB='$(GOSUMDB)' go list
packages = $(patsubst $(shell $(GO_LIST) -m)/%,./%,$(shell $(GO_LIST) $(1)))
UNITS = $(filter-out $(BROWSERS) $(COMPARISONS) $(STOCK) $(OBJECTS) $(WEEK) $(RULES) $(ELSEWHERE),$(call packages,./...))
# The unit tests of make test: the simulation of consensus, the block store, and small test programs. One with libp2p
# or kubo has more packages than that, and takes seconds to link. The tests of internal/aws build another program.
SMALL_UNITS = $(patsubst %.test,%,$(filter %.test,$(call packages,-test -f '{{if lt (len .Deps) 720}}{{.ImportPath}}{{end}}' $(UNITS))))
QUICK_UNITS = ./consensus ./peer/ipfs/blocks $(filter-out ./internal/aws,$(SMALL_UNITS))
# The cluster tests of make test. The first is also CI's cluster with the race detector.
EVERY_API := ^TestEveryAPIOutlivesTheLeader$$
QUICK_CLUSTERS := $(EVERY_API)|^Test(FirstFiveMinutes|DevEndpointSurvivesKills)$$
# Tests mostly wait, so more of them run in parallel than there are CPUs. Many more would cost time, because waiting peers work too.
PARALLEL = -parallel $$(($(CORES) + 5))
# Files in memory are cheaper, if there is room and programs may run there. The faults keep the slow syncs of a disk.
MEMORY = $(shell findmnt -nbo AVAIL,OPTIONS /dev/shm 2>/dev/null | awk '$$1 > 8e9 && !/noexec/ { print "/dev/shm"; exit }')
$(addprefix lane-,quick-clusters quick-units clusters units race-units race-peers browsers comparisons stock changed-units changed-suites): \
	export TMPDIR := $(or $(TMPDIR),$(MEMORY),/tmp)

lane-quick-clusters: build
	@$(TEST_PROGRAMS) $(PARALLEL) -run '$(QUICK_CLUSTERS)' ./test/itest
lane-clusters: build
	@$(TEST_PROGRAMS) $(PARALLEL) -skip '$(QUICK_CLUSTERS)|$(CLIENTS)|$(FAULTS)' ./test/itest
lane-faults: build
	@$(TEST_PROGRAMS) -p 2 -parallel $$(($(CORES) + 1)) -run '$(FAULTS)' ./test/itest $(WEEK)
# The tests of S3 and the contract tests run the program. They look at its file, so Go's test cache notices a change.
TEST_UNITS = BUILT_PROGRAMS=underlay $(TEST) -p $$(($(CORES) / 2 + 3)) -parallel $$(($(CORES) + 1)) -skip '$(CLIENTS)'
lane-quick-units: build
	@$(TEST_UNITS) $(QUICK_UNITS)
lane-units: build
	@$(TEST_UNITS) $(OBJECTS) $(filter-out $(QUICK_UNITS),$(UNITS))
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
# The part of make race that CI runs: the core, small concurrent packages, and one cluster.
lane-race-units: race-program
	@$(TEST_RACE) ./consensus/... ./peer/pins/... ./proxy/... ./client ./gateway/hot ./peer/coalesce \
		./peer/members/genesis $(addprefix ./internal/,httpserver logging metrics peerstate request syncs)
lane-race-peers: race-program
	@$(call with_race_peers,$(TEST) -count 1 -run '$(EVERY_API)' ./test/itest)
# Lines with quotes may be longer. Not every awk knows UTF-8, so this one drops the later bytes of each character.
LONG_LINES = length > 100 && !/["`\047]/ { gsub("[\200-\277]", ""); if (length > 100) { print FILENAME ":" FNR; long = 1 } } END { exit long }
lane-linters:
	@unformatted=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$unformatted" || { echo "not formatted: $$unformatted"; exit 1; }
	@git ls-files '*.go' | LC_ALL=C xargs awk '$(LONG_LINES)' || { echo "wrap these lines at 100 columns"; exit 1; }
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
