# Packages, releases, and the tests of the deploy files.

# The release from which test-boot upgrades: a number in test/releases, a commit, or empty for none.
PREVIOUS ?= 0.8
BOOT ?=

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

test-aws: ## run deploy/aws/up against an emulator, in all states of an account (AWS_CLI=PROGRAM uses that one)
	UNDERLAY_FAULT=1 UNDERLAY_AWS_CLI=$(AWS_CLI) $(TEST) -v -count 1 -run 'TestUp$$|TestTerraformApplies' ./test/deploy

test-boot: package ## boot machines with the user data of deploy/aws, and break them (root; BOOT=TEST runs one)
	UNDERLAY_BOOT=1 UNDERLAY_BOOT_PREVIOUS=$(PREVIOUS) go test -v -count 1 -timeout 90m -run '$(BOOT)' ./test/boottest

test-docker: build stock ## build the image, and run it and the compose files on a real Docker engine (root)
	unshare --mount test/dockertest/images.sh bin/docker
	go test -v -count 1 -timeout 60m -exec $(CURDIR)/test/dockertest/engine.sh ./test/dockertest

test-kubernetes: ## build the image, and run it and the Helm chart on three real Kubernetes nodes (root)
	unshare --mount test/kubetest/images.sh bin/images
	go test -v -count 1 -timeout 60m -exec $(CURDIR)/test/kubetest/cluster.sh ./test/kubetest
