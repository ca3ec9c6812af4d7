#!/bin/sh
# Runs after an installation or an upgrade. It never starts or restarts the node: a new node has no
# settings yet, and restarting all nodes at once would be an outage.
set -e

# dpkg passes "configure" and the previous version, and rpm the number of installed versions.
case $1 in
configure) previous=${2-} ;;
1) previous= ;;
[2-9]) previous=yes ;;
*) exit 0 ;;
esac

getent group holdfast >/dev/null || groupadd --system holdfast
getent passwd holdfast >/dev/null ||
	useradd --system --gid holdfast --home-dir /var/lib/holdfast --no-create-home \
		--shell /usr/sbin/nologin --comment "Holdfast key-value store" holdfast

running=
if [ -d "${DPKG_ROOT-}/run/systemd/system" ]; then
	systemctl --system daemon-reload || true
	if systemctl is-active --quiet holdfast.service; then running=yes; fi
fi

if [ -z "$previous" ]; then
	echo "To run a node, edit /etc/holdfast/holdfast.yaml, then: systemctl enable --now holdfast"
elif [ -n "$running" ]; then
	echo "The node still runs the previous version. On one machine at a time: systemctl restart holdfast"
fi
