#!/bin/sh
# Runs before a removal ("remove" in deb, 0 in rpm). In an upgrade the service keeps running until the
# new version is installed.
set -e
case ${1:-} in
remove | 0)
	# rpm renames the settings, and a purge deletes them. postinstall.sh restores this copy.
	settings=/etc/underlay/underlay.yaml
	[ ! -e "$settings" ] || cp -pP "$settings" "$settings.removed"
	if [ -d /run/systemd/system ]; then
		systemctl disable --now underlay.service underlay-backup.timer
	fi
	;;
esac
