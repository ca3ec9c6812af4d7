#!/bin/sh
# Stops and disables the services when the package is removed, but not when it is upgraded. dpkg
# passes "remove" for a removal, and rpm passes 0.
set -e

case $1 in
remove | 0) ;;
*) exit 0 ;;
esac

if [ -d "${DPKG_ROOT-}/run/systemd/system" ]; then
	systemctl stop holdfast-backup.timer holdfast-backup.service holdfast.service || true
fi
if command -v systemctl >/dev/null; then
	systemctl --no-reload disable holdfast-backup.timer holdfast.service || true
fi
