#!/bin/sh
# Runs after a removal. Data, secrets, a copy of the settings and the user stay.
set -e
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
fi
