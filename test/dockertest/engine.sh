#!/usr/bin/env bash
# engine.sh COMMAND... starts Docker, and runs the command with DOCKER_HOST set. Try it with bash.
#
# The engine and its client are Debian's docker.io, and Compose is the docker-compose on the PATH.
# They run in new namespaces, without a route to the outside, and end with the command. images.sh
# puts the packages and the images into bin/docker. The log is /run/dockerd.log. It needs root.
set -euo pipefail
fetched=$(realpath "$(dirname "$0")/../../bin/docker")

if [ $$ != 1 ]; then
	for tool in curl docker-compose ip jq; do
		command -v $tool >/dev/null || {
			echo "$tool is not installed; see \"Docker\" in CONTRIBUTING.md" >&2
			exit 1
		}
	done
	DISK=$(mktemp -d /var/tmp/underlay-docker-XXXXXX)
	# The engine's control groups have the name of that directory, and outlive the namespaces.
	trap 'rm -rf "$DISK"
		find /sys/fs/cgroup -depth -type d -path "*/${DISK##*/}*" -delete' EXIT
	trap 'exit 130' INT TERM # waits for the end of the namespaces
	DOCKERTEST_DISK=$DISK unshare --mount --net --uts --ipc --pid --mount-proc --kill-child "$0" "$@"
	exit
fi
disk=$DOCKERTEST_DISK

# isolate keeps Docker from changing the machine's files and kernel settings.
isolate() {
	local dir
	for dir in etc opt usr; do
		mkdir -p "$disk/$dir"/{changes,work}
		mount -t overlay -o "lowerdir=/$dir,upperdir=$disk/$dir/changes,workdir=$disk/$dir/work" overlay /$dir
	done
	mount -t tmpfs -o mode=755 tmpfs /run
	mount --bind /proc/sys /proc/sys
	mount --bind /proc/sys/net /proc/sys/net
	mount -o remount,bind,ro /proc/sys
	ip link set lo up
	rm -f /etc/resolv.conf
	echo 'nameserver 127.0.0.1' >/etc/resolv.conf
}

install_programs() {
	local package
	while read -r package; do
		dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C /
	done < <(find "$fetched/packages" -name '*.deb')
	ldconfig
	mkdir -p /run/bin "$DOCKER_CONFIG/cli-plugins"
	ln -s "$(command -v docker-compose)" "$DOCKER_CONFIG/cli-plugins"
	ln -s /usr/bin/docker /run/bin
	ln -s /usr/sbin/iptables-nft /run/bin/iptables
	ln -s /usr/sbin/ip6tables-nft /run/bin/ip6tables
}

# share_go_caches gives this machine's modules and build cache to each container of the image of Go.
# The Dockerfile then builds without a network, and in a minute.
share_go_caches() {
	jq -n --arg modules "$(go env GOMODCACHE)" --arg cache "$(go env GOCACHE)" '[
		{type: "bind", source: $modules, destination: "/go/pkg/mod", options: ["bind", "ro"]},
		{type: "bind", source: $cache, destination: "/root/.cache/go-build", options: ["bind"]}
	]' >/run/go-mounts.json
	cat >/run/bin/runc <<-'END'
		#!/bin/bash
		if [[ $* =~ --bundle\ ([^ ]+) ]] && grep -q '"GOPATH=/go"' "${BASH_REMATCH[1]}/config.json"; then
			file=${BASH_REMATCH[1]}/config.json
			jq '.mounts += input' "$file" /run/go-mounts.json >"$file.new" && mv "$file.new" "$file"
		fi
		exec /usr/sbin/runc "$@"
	END
	chmod +x /run/bin/runc
}

start_engine() {
	echo '{}' >/run/daemon.json
	# A relative parent keeps the containers within the caller's limits; with only version 2 of
	# control groups, within those of its parent. Nothing answers at the address of the name server;
	# without one, Docker would give containers a public one.
	dockerd --config-file /run/daemon.json --data-root "$disk/data" --dns 172.17.0.1 \
		--exec-opt native.cgroupdriver=cgroupfs --cgroup-parent "${disk##*/}" &>/run/dockerd.log &
	until docker version &>/dev/null; do
		if ! kill -0 $! 2>/dev/null; then
			tail -n 15 /run/dockerd.log >&2
			echo "Docker did not start" >&2
			exit 1
		fi
		sleep 0.2
	done
}

unset DOCKER_CONTEXT DOCKER_TLS_VERIFY
export DOCKER_HOST=unix:///run/docker.sock DOCKER_CONFIG=/run/docker-client PATH=/run/bin:$PATH:/usr/sbin
isolate
install_programs
share_go_caches
start_engine
for image in "$fetched"/*.tar; do
	docker load --quiet --input "$image" >/dev/null
done
# This shell stays the first process, and collects the ended processes of containers.
"$@"
exit
