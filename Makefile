# The everyday targets. The included files have the others, which `make help-all` lists.
.DEFAULT_GOAL := help
SHELL := bash
# The toolchain of go.mod, also where a distribution has turned its choice off.
export GOTOOLCHAIN := go1.27.5
# Go switches to a toolchain only if it may verify it, which some distributions turn off.
ifeq ($(shell cd / && GOTOOLCHAIN=local go env GOSUMDB 2>/dev/null),off)
export GOSUMDB := sum.golang.org
export GONOSUMDB := *
endif
# Static binaries, without a C compiler. A comment on the same line would add a space to the value.
export CGO_ENABLED := 0
# Tests and programs then share the build cache, and binaries contain no local paths.
# The linker would drop the debug information, so the compiler saves the time for it.
export GOFLAGS := -trimpath -gcflags=github.com/underlay/underlay/...=-dwarf=false $(GOFLAGS)
export UNDERLAY_SCREENSHOTS ?= $(CURDIR)/bin/screenshots
BUILD := go build -ldflags '-s -w'
# make lint runs vet.
TEST := go test -vet=off -timeout 40m $(EVENTS)
# For tests with real peers. They run every time, because each run takes another course.
TEST_PROGRAMS := BUILT_PROGRAMS=underlay $(TEST) -count 1

build: ## build bin/underlay
	$(BUILD) -o bin/underlay ./cmd/underlay

dev: build ## build and run a three-peer cluster on this machine (DEV_FLAGS='--dir DIR' keeps its data)
	@exec bin/underlay dev $(DEV_FLAGS)

test-changed: ## run the linter and the tests nearest to your changes (BASE=COMMIT)
test: ## run the quick tests: most small packages, the consensus, the block store and real clusters
test-all: ## run all unit tests, the cluster tests of every feature, and a rolling upgrade
test-more: ## run the second tier: the race detector, browsers, stock programs, comparisons, deploy-check, fuzzing and repeated faults
lint: ## check formatting, vet, staticcheck, the rules of the tree and the links of the docs
check: ## run the first tier, as .ci/run does: lint and test-all
race: race-units race-peers ## run the unit tests and real peers with the race detector (needs a C compiler)

fault: ## run the long fault tests, for several hours; each fault-* target is one part (UNDERLAY_SEED=n replays)
	@$(MAKE) --no-print-directory -j1 -k fault-clusters fault-disks fault-lines fault-outside fault-network fault-shapes fault-week fault-consensus fault-fuzz

docs: ## build the manual as a searchable website in bin/docs (needs MkDocs)
	@command -v mkdocs >/dev/null || { echo "install MkDocs: apt-get install mkdocs, or brew install mkdocs"; exit 1; }
	@mkdocs build
	@echo "To read it at http://127.0.0.1:8000/, run: python3 -m http.server --bind 127.0.0.1 --directory bin/docs"

fmt: ## format the source
	gofmt -w $$(git ls-files '*.go')

LIST := awk -F ':.*\#\# ' '/^[a-z0-9-]+:.*\#\# / {printf "  make %-15s %s\n", $$1, $$2}'
help:
	@$(LIST) Makefile
help-all: ## also list the single suites, the benchmarks and the packages
	@$(LIST) $(MAKEFILE_LIST)

include test/lanes.mk test/suites.mk bench/bench.mk deploy/deploy.mk

# No target is a file.
.PHONY: $(shell awk -F: '/^[a-z0-9-]+:/ {print $$1}' $(MAKEFILE_LIST))
