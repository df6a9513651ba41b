# Single suites, and the tests that are too long for CI.

FUZZ ?= 10 60
VULNDB ?= https://vuln.go.dev

stock: ## build the stock clients bin/ipfs and bin/ipfs-cluster-ctl
	$(BUILD) -o bin/ipfs github.com/ipfs/kubo/cmd/ipfs
	cd internal/tools/cluster && $(BUILD) -o $(CURDIR)/bin/ipfs-cluster-ctl github.com/ipfs-cluster/ipfs-cluster/cmd/ipfs-cluster-ctl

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

SHAPES := ^Test(FaultsOnNetworks|DeadConnections|SlowConnections|Network)
DISKS := ^Test(Sick|SwappedFolders)
LINE_TESTS := ^Test(ClientsOnAHomeLine|PausedAdds)$$
FAULT := UNDERLAY_FAULT=1 go test -v -count 1
fault-clusters: build ## the cluster tests with large inputs and many kills, upgrades and, as root, power cuts
	$(FAULT) -parallel 1 -timeout 240m -skip '^TestFaultsFromOutside$$|$(SHAPES)|$(DISKS)|$(LINE_TESTS)' ./test/itest
fault-disks: build ## disks that hang, turn read-only or slow, and folders that come back older (root, strace)
	$(FAULT) -parallel 2 -timeout 60m -run '$(DISKS)' ./test/itest
fault-lines: build ## Helia, kubo, rclone, the AWS CLI and restic on a line of 8 Mbit/s, and paused adds (root, Node)
	$(FAULT) -parallel 3 -timeout 60m -run '$(LINE_TESTS)' ./test/itest
fault-outside: build ## half an hour of faults of disks, networks and processes (root; UNDERLAY_FAULT_TIME=30m)
	$(FAULT) -timeout 90m -run '^TestFaultsFromOutside$$' ./test/itest
fault-network: build ## an imitation of the public IPFS network that loses each service in turn, and mirrors in it (root)
	BUILT_PROGRAMS=underlay $(FAULT) -timeout 60m -run '^Test(PublicNetwork|Mirror)' ./test/stock
fault-shapes: build ## members behind NAT, in containers, far apart, and behind a firewall that forgets connections (root)
	$(FAULT) -timeout 60m -run '$(SHAPES)' ./test/itest
fault-week: build ## half an hour of all features at once, against a model (UNDERLAY_FAULT_TIME=30m)
	$(FAULT) -parallel 1 -timeout 90m ./test/week
fault-consensus: ## many more seeds for the simulations of the consensus, the mover, the collector, crashes of the block store and a year of a mirror, and the gateway's large inputs
	$(FAULT) -timeout 180m ./consensus/... ./feature/mirrors ./gateway ./peer/pins/mover ./peer/ipfs ./peer/ipfs/packs
fault-fuzz: ## two hours of fuzzing
	internal/tools/fuzz.sh 600 7200

RACE := -race -modfile bin/race/go.mod
race-mod:
	internal/tools/race-mod.sh bin/race
race-program: race-mod
	CGO_ENABLED=1 $(BUILD) $(RACE) -o bin/race/underlay ./cmd/underlay
TEST_RACE := CGO_ENABLED=1 $(TEST) $(RACE) -short -skip ^TestContract
# with_race_peers runs a command whose peers have the race detector. A test may not notice a peer's report, so the
# peers write theirs to files.
with_race_peers = rm -f bin/race/report.*; \
	export BUILT_PROGRAMS=race/underlay GORACE=log_path=$(CURDIR)/bin/race/report; \
	$(1); status=$$?; ! cat bin/race/report.* 2>/dev/null && exit $$status
race-units: race-program
	$(call with_race_peers,$(TEST_RACE) $(UNITS))
# BURSTS need peers that keep their leader during a burst of fetches, and count their copies in half a second. The
# detector makes that burst five times as expensive, which is too much for two cores. TestWaitingPinsAreRequestedAgain
# has such a burst on one peer.
race-peers: race-program
	$(call with_race_peers,$(TEST) -count 1 -run '$(EVERY_API)|Add|Pin|Copies' -skip '$(CLIENTS)|$(BURSTS)' ./test/itest && \
		$(TEST) -count 1 -p 1 -skip '$(CLIENTS)' $(OBJECTS) $(WEEK))

# make lint leaves this out, because it compiles all dependencies again for each platform.
vet-platforms: ## vet everything, with the tests, for macOS and Linux on arm64
	GOOS=darwin GOARCH=arm64 go vet ./...
	GOOS=linux GOARCH=arm64 go vet ./...

vulncheck: ## look for known vulnerabilities in what is linked (VULNDB=file:///DIR for a copy of the database)
	cd internal/tools && go build -o ../../bin/govulncheck golang.org/x/vuln/cmd/govulncheck
	go build -o bin/underlay-symbols ./cmd/underlay
	internal/tools/vulncheck.sh bin/govulncheck -db $(VULNDB) -mode binary bin/underlay-symbols
