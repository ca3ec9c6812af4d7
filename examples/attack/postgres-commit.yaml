# With synchronous_commit off, PostgreSQL acknowledges a commit before its WAL record is on disk. A
# power loss takes the most recent transactions.
nodes: 1
ports: [client]
init: initdb --no-sync --no-locale --auth trust --username postgres data
start: >
  rm -f data/postmaster.pid;
  exec postgres -D data -h {client.host} -p {client.port} -c unix_socket_directories=
  -c synchronous_commit=off
setup: >
  psql postgres://postgres@{on 1 "{client}"}/postgres -c 'SET synchronous_commit = on'
  -c 'CREATE TABLE IF NOT EXISTS sets (key text, element bigint)'
client: {driver: exec, command: attack-sql postgres} # See cmd/attack-sql.
workload: {name: set, settle: 2s}
expect: durable
faults: [{kind: power-loss, nodes: all, for: 500ms}]
for: 13s
quiet: 5s
clients: 3
rate: 100
