#!/bin/sh
# Runs after an installation or upgrade. It restarts a running service, which drains first. It starts
# no new one, because that needs settings.
set -e
if ! getent passwd underlay >/dev/null; then
	nologin=$(command -v nologin || echo /usr/sbin/nologin)
	useradd --system --user-group --home-dir /var/lib/underlay --no-create-home --shell "$nologin" underlay
fi
[ -d /var/lib/underlay ] || mkdir -m 750 /var/lib/underlay
chown underlay:underlay /var/lib/underlay
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	systemctl try-restart underlay.service
fi
settings=/etc/underlay/underlay.yaml
saved=$settings.removed # see preremove.sh
[ -e "$saved" ] || saved=$settings.rpmsave
# In a first installation, deb passes no earlier version, and rpm passes 1.
if [ "${1:-}" = configure ] && [ -z "${2:-}" ] || [ "${1:-}" = 1 ]; then
	if [ -e "$saved" ] && [ "$(cat "$settings")" = "$(cat /usr/share/underlay/underlay.yaml)" ]; then
		mv "$saved" "$settings"
		echo "restored $settings from before the package was removed"
	elif grep -qs '^# Settings of this peer' "$settings" &&
		! grep -Eq 'require_token|admin_token|trust_network' "$settings"; then
		# This is not in the packaged settings, which an upgrade would give to an existing peer.
		sed -i '1a\
# The users of this machine need a credential too. Commands with sudo find the admin token.\
api.require_token: true' "$settings"
	fi
	cat <<-END

		underlay is installed. Next steps:
		  to set up a new cluster:     sudo underlay init
		  to join one, with a ticket:  sudo underlay join
		  to run a peer for yourself:  underlay daemon
		  to back it up:               set backup.to in /etc/underlay/underlay.yaml; see
		                               /usr/share/doc/underlay/operate/backup.md
		  to mirror an archive:        set mirror.source and storage.max there, and enable the service
		  to read more:                man underlay, /usr/share/doc/underlay/start.md

	END
fi
rm -f "$settings.removed"
