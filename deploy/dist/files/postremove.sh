#!/bin/sh
# Data, backups and the user that owns them always stay, even after a purge.
set -e

case $1 in
remove | 0) ;;
*) exit 0 ;;
esac

if [ -d "${DPKG_ROOT-}/run/systemd/system" ]; then
	systemctl --system daemon-reload || true
fi
if [ -d "${DPKG_ROOT-}/var/lib/holdfast" ]; then
	echo "The data in /var/lib/holdfast was kept."
fi
