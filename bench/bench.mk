# The benchmarks. docs/benchmarks.md has their methods and figures.

bench: build ## print the figures: start, memory, binary size, add of 256 MiB
	go test -run '^$$' -bench . -skip 'BenchmarkAttack|BenchmarkOldCluster|BenchmarkCold' -benchtime 1x -timeout 15m ./test/itest

TIMED_TESTS := FaultsWithTimeLimits FilesAndNamesOnASharedCluster RequestsOnASharedCluster Events Overview Office WithoutMajority \
	GatewayAsksTheClusterFirst GatewayServesOnlyWhatIsPinned AddsAndReadsOnASharedCluster FilesFillTheCluster \
	CommandLineOnASharedCluster WritesWhileAMemberCatchesUp UnavailablePins AppendsToALongLog KuboAndCurlShareTheRate \
	EveryListenerInEveryState
bench-limits: build ## run the tests that have limits on time with those limits, one by one; needs a quiet machine
	UNDERLAY_TIMED=1 $(TEST_PROGRAMS) -v -p 1 -parallel 1 ./test/itest ./test/uitest \
		-run '^Test($(subst $() ,|,$(TIMED_TESTS)))$$'

bench-attack: build ## print the latency of a good client before and during attacks on the gateway
	UNDERLAY_FAULT=1 go test -run '^$$' -bench Attack -benchtime 1x -timeout 30m ./test/itest

# Comparisons with other software. The values in parentheses are the defaults.
bench-everyday: ## compare one peer and three peers with one kubo, through every interface (BENCH_ROUNDS=3; bench/README.md has more)
bench-pins: ## compare pins with the stock three peers (BENCH_PINS=10000 BENCH_ROUNDS=3 BENCH_KILLS=5)
bench-rpc: ## compare add, pin/add and cat through a balancer with the stock three peers (BENCH_ROUNDS=3)
bench-gateway: ## compare the gateway with a bare net/http server, nginx and a plain kubo, and a website with nginx and Caddy (BENCH_ROUNDS=5)
bench-observe: ## what it costs writes that the peers are scraped by Prometheus and traced (BENCH_ROUNDS=100)
bench-grow: ## what requests and idle peers cost with 3, 6 and 12 peers (BENCH_ROUNDS=3)
bench-drain: ## compare a drain with a plain copy between two peers (BENCH_ROUNDS=3)
bench-size: ## compare a peer with millions of blocks with a plain kubo (BENCH_BLOCKS=200000,2000000; bench/README.md has more)
bench-join: ## what it costs a peer to join a cluster with many pins (BENCH_PINS=100000)
bench-previous: ## compare writes, failovers and idle peers with the previous release (BENCH_ROUNDS=5)
bench-internet: ## compare fetching and serving at a distance with a plain kubo and the previous release (BENCH_ROUNDS=3; bench/README.md has more)
bench-grow bench-drain bench-size bench-join bench-previous bench-internet \
bench-everyday bench-pins bench-rpc bench-gateway bench-observe: bench-%: build
	go test -run '^$$' -bench '(?i)$*' -benchtime 1x -timeout 6h ./bench

bench-s3: build ## compare S3 with MinIO, Garage and the previous release, and private buckets with those on IPFS (BENCH_ROUNDS=5)
	BUILT_PROGRAMS=underlay go test -exec 'unshare --net --map-root-user' -run '^$$' -bench S3 -benchtime 1x -timeout 1h ./test/s3test

bench-backup: build ## compare backups with restic's, and measure them with a million objects (BENCH_ROUNDS=3 BENCH_OBJECTS=1000000)
	BUILT_PROGRAMS=underlay go test -run '^$$' -bench Backup -benchtime 1x -timeout 2h ./test/s3test

bench-network: build ## compare announcements with a plain kubo and five stock peers (root; BENCH_ROUNDS=5 BENCH_PINS=20000 BENCH_FILES=50000)
	BUILT_PROGRAMS=underlay go test -run '^$$' -bench PublicNetwork -benchtime 1x -timeout 2h ./test/stock

bench-mirror: build ## compare a mirror with ipfs-cluster-follow (root; BENCH_ROUNDS=3 BENCH_LIMIT=300; BENCH_WORK=pins/stock selects)
	BUILT_PROGRAMS=underlay go test -run '^$$' -bench 'Mirror/$(BENCH_WORK)' -benchtime 1x -timeout 2h ./test/stock

bench-old: build ## compare a cluster of a million pins with the previous release (root; BENCH_PINS=100000,1000000; bench/README.md has more)
	BUILT_PROGRAMS=underlay unshare --net sh -c 'ip link set lo up && go test -v -run "^$$" -bench OldCluster -benchtime 1x -timeout 6h ./test/itest'

bench-large: ## time the starts, collections and a rebuild of a node with 25 million cold blocks in 4 GiB (root; bench/README.md has more)
	go test -run '^$$' -bench LargeStore -benchtime 1x -timeout 2h ./peer/ipfs

bench-cold: build ## print what cold packs cost in time and in requests, against MinIO behind 30 ms of delay
	BUILT_PROGRAMS=underlay go test -run '^$$' -bench 'Cold$$' -benchtime 1x -timeout 20m ./test/itest

bench-console: build ## print how soon the console shows, with a million pins (BENCH_PINS=1000000 BENCH_ROUNDS=9)
	go test -run '^$$' -bench Console -benchtime 1x -timeout 1h ./test/uitest
