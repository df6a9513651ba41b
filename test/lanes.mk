# The lanes of make test, test-all, test-more, test-changed, lint and check: groups of tests that run side by side.

# test-changed looks at the changes since this commit.
BASE ?= $(shell git rev-parse -q --verify '@{upstream}' 2>/dev/null || git rev-parse -q --verify main || echo HEAD)
CORES = $(shell getconf _NPROCESSORS_ONLN)

test-all test-more test-changed lint check: lanes
	@:
test: lanes
	@$(if $(filter test-all check,$(MAKECMDGOALS)),:,echo "These were the quick tests. To run all of them: make test-all")

# The lanes of each goal, in stages that run in turn. The builds come first, and the stages with real peers last, so
# that no peer competes with a compiler. The lanes of all given goals share the stages, and one line of totals.
STAGES := BUILDS UNITS CLUSTERS MORE
BUILD_LANE = $(if $(filter lint,$(GOALS)),lane-compile,build)
BUILDS.test = $(BUILD_LANE)
UNITS.test := lane-quick-units
CLUSTERS.test := lane-quick-clusters
BUILDS.test-all = $(BUILD_LANE)
UNITS.test-all := lane-units lane-programs $(UNITS.test)
CLUSTERS.test-all := lane-clusters $(CLUSTERS.test) lane-suites
BUILDS.lint := lane-compile
UNITS.lint := lane-linters lane-rules
BUILDS.test-changed := lane-compile
UNITS.test-changed := $(UNITS.lint) lane-changed-units
CLUSTERS.test-changed := lane-changed-suites
BUILDS.test-more = $(BUILD_LANE) race-program
UNITS.test-more := lane-race-units lane-programs lane-fuzz lane-deploy lane-modules
MORE.test-more := lane-faults lane-stock lane-browsers lane-comparisons lane-race-peers
GOALS = $(patsubst check,lint test-all,$(MAKECMDGOALS))
# Dozens of peers share the processors. On Linux they need a quarter less processor time if a waking thread does not
# interrupt a running one, and if timers may be a millisecond late. All children of the shell inherit both.
BATCH = { chrt --batch --pid 0 $$$$ && echo 1000000 >/proc/self/timerslack_ns; } 2>/dev/null
lanes:
	@go build -o bin/runner ./test/runner
	@$(BATCH); $(if $(filter test-changed,$(MAKECMDGOALS)),changed=$$(go run ./test/changed $(BASE)) &&) \
	GOGC=300 GOFLAGS="$$GOFLAGS \"-toolexec='$(CURDIR)/internal/tools/keep-linked.sh'\"" CHANGED="$$changed" \
		bin/runner -width $$(($(CORES) / 2 + 1)) 'make --no-print-directory EVENTS=-json' \
		$(foreach stage,$(STAGES),'$(foreach goal,$(GOALS),$($(stage).$(goal)))')

# Tests that need browsers or other projects' programs: whole packages, and individual tests in other packages.
BROWSERS := ./test/uitest ./test/browser ./test/sites
COMPARISONS := ./test/restdiff ./test/rpcdiff
STOCK := ./test/stock ./test/monitoring
OBJECTS := ./test/s3test
WEEK := ./test/week
CLIENTS := ^Test(PagesInABrowser|VisitorsInABrowser|SandboxInABrowser|CIDProfiles|ComeBackPage|ClientExamples|PinataPage|PinningServiceCompliance|Suite|Tools|MinIO)$$
# Cluster tests with attacks, or with one fault after another.
FAULTS := ^Test(Faults|FaultsWithTimeLimits|Attack|KillsDuringBackupJobs|WhatIsCompleteRestores|SwappedFolders|DamagedDisk)$$
FAULTS := $(FAULTS)|^Test(HolderGoesInTheMiddle|LostCopyDoesNotCount|MirrorRenewalKeepsTwoCopies|MachinesThatEnd)$$
FAULTS := $(FAULTS)|^Test(LastHolderReadsItsCopy|ColdPageForOnePeer|LeaderWithoutItsPlace|UploadLinks)$$
FAULTS := $(FAULTS)|^TestOneLineForOneFailure$$|^TestLoseEveryMachine$$/^directory
FAULTS := $(FAULTS)|^TestNginx(ThroughRestarts|WithAnUnpluggedHost)$$
# Cluster tests with thousands of pins or appends. In BURSTS, nobody has the content of those pins.
BURSTS := ^Test(ReplacedDiskBeside)?UnavailablePins$$
LARGE := $(BURSTS)|^Test(CollectionDuringRestore|SmallJobsDoNotGrowWithThePins|AppendsToALongLog)$$
# Cluster tests with the previous release, apart from the rolling upgrade.
TWO_RELEASES := ^Test(NewMixedCluster|JoinFromASnapshotOfThePreviousRelease|MirrorGrowsAcrossReleases|ColdPacksSurviveARollback|OwnCIDsIgnoreImportSettings|LastHolderOfThePreviousRelease)$$
# The test in a browser and the shape of TestWeek that make test-all has. make test-more has the other shapes, and all
# tests in a browser.
FIRST_BROWSER := ^TestPages$$/^add$$
FIRST_WEEK := ^TestWeek$$/^three_peers$$
MORE_CLUSTERS := $(FAULTS)|$(LARGE)|$(TWO_RELEASES)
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
# The cluster tests of make test. The first is also the cluster of make test-more with the race detector.
EVERY_API := ^TestEveryAPIOutlivesTheLeader$$
QUICK_CLUSTERS := $(EVERY_API)|^Test(FirstFiveMinutes|DevEndpointSurvivesKills)$$
# Tests mostly wait, so more of them run in parallel than there are CPUs. More would cost time, because waiting peers work too.
PARALLEL = -parallel $$(($(CORES) + 4))
# Files in memory are cheaper, if there is room and programs may run there. The faults keep the slow syncs of a disk.
MEMORY = $(shell findmnt -nbo AVAIL,OPTIONS /dev/shm 2>/dev/null | awk '$$1 > 8e9 && !/noexec/ { print "/dev/shm"; exit }')
$(addprefix lane-,quick-clusters quick-units clusters suites units race-units race-peers fuzz browsers comparisons stock changed-units changed-suites): \
	export TMPDIR := $(or $(TMPDIR),$(MEMORY),/tmp)

# The linters and the tests need the same compiled packages. Side by side, each go command would compile them again.
lane-compile: build
	@go list -export -test ./... >/dev/null
# This links the cluster tests, and builds the stock clients and the previous release.
lane-programs:
	@$(TEST_PROGRAMS) -run '^TestProgramsStart$$' ./test/itest
lane-quick-clusters:
	@$(TEST_PROGRAMS) $(PARALLEL) -run '$(QUICK_CLUSTERS)' ./test/itest
lane-clusters:
	@$(TEST_PROGRAMS) $(PARALLEL) -skip '^TestProgramsStart$$|$(QUICK_CLUSTERS)|$(CLIENTS)|$(MORE_CLUSTERS)' ./test/itest
lane-suites:
	@$(TEST_PROGRAMS) -p 2 -run '$(FIRST_BROWSER)|$(FIRST_WEEK)|^TestBelief$$' ./test/uitest $(WEEK); status=$$?; \
	$(TEST_PROGRAMS) -parallel $(CORES) -skip '$(CLIENTS)' $(OBJECTS) && exit $$status
lane-faults:
	@$(TEST_PROGRAMS) -parallel $$(($(CORES) + 1)) -run '$(MORE_CLUSTERS)' ./test/itest; status=$$?; \
	$(TEST_PROGRAMS) -skip '$(FIRST_WEEK)' $(WEEK) && exit $$status
# The contract tests run the program. They look at its file, so Go's test cache notices a change.
# A fuzz target looks for its corpus by an absolute path, so a new clone would find no cached result of its package.
# lane-fuzz runs the targets.
TEST_UNITS = BUILT_PROGRAMS=underlay $(TEST) -p $$(($(CORES) / 2 + 3)) -parallel $$(($(CORES) + 1)) -skip ^Fuzz
lane-quick-units:
	@$(TEST_UNITS) $(QUICK_UNITS)
lane-units:
	@$(TEST_UNITS) $(filter-out $(QUICK_UNITS),$(UNITS))
lane-browsers:
	@$(TEST_PROGRAMS) -p 1 $(BROWSERS)
lane-comparisons:
	@$(TEST_PROGRAMS) -p 2 $(COMPARISONS)
# Both commands mostly wait, so they share a lane.
lane-stock:
	@$(TEST_PROGRAMS) -p 2 $(STOCK) & \
	$(TEST_PROGRAMS) -p 1 -run '$(CLIENTS)' ./test/itest $(OBJECTS); status=$$?; wait $$! && exit $$status
lane-deploy:
	@$(MAKE) -o build deploy-check
lane-modules:
	go mod verify
lane-fuzz:
	@UNDERLAY_MUTANTS=200 $(filter-out $(EVENTS),$(TEST)) -run '^Fuzz' \
		$$(git grep -l --untracked '^func Fuzz' -- '*_test.go' | sed -E 's|(.*)/.*|./\1|' | sort -u)
# The part of make race that make test-more runs: the core, small concurrent packages, and one cluster.
lane-race-units:
	@$(TEST_RACE) ./consensus/... ./peer/pins/... ./proxy/... ./client ./gateway/hot ./peer/coalesce \
		./peer/members/genesis $(addprefix ./internal/,httpserver logging metrics peerstate request syncs)
lane-race-peers:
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
lane-changed-units:
	@$(if $(call changed,./),BUILT_PROGRAMS=underlay $(TEST) $(filter ./%,$(CHANGED)),echo "the changes affect no unit test")
lane-changed-suites: $(if $(filter suite=./test/deploy,$(CHANGED)),package)
	@$(if $(call changed,suite=),$(TEST_PROGRAMS) $(PARALLEL) -run "^($$(tr ' ' '|' <<<'$(call changed,test=)'))$$" \
		$(call changed,suite=),echo "the changes affect no cluster test")
