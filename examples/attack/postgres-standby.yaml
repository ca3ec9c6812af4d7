# A standby of PostgreSQL replays a commit after the primary has acknowledged it, so its reads are
# stale.
nodes: 3
init: '{first "initdb --no-sync --no-locale --auth trust --username postgres data"}'
start: |
  until test -d data; do
    pg_basebackup -d postgres://postgres@{on 1 "{client}"} -D copy -R -c fast && mv copy data || sleep 0.2
  done
  exec postgres -D data -h {client.host} -p {client.port} -c unix_socket_directories=
setup: >
  psql postgres://postgres@{client}/postgres
  -c 'CREATE TABLE IF NOT EXISTS sets (key text, element bigint)'
client: {driver: exec, command: attack-sql postgres} # See cmd/attack-sql.
workload: set
faults: [delay]
for: 15s
