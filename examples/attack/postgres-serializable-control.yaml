# postgres-serializable.yaml with a version of PostgreSQL that has the fix.
init: initdb --no-sync --no-locale --auth trust --username postgres data
start: >
  postgres -D data -h {client.host} -p {client.port} -c unix_socket_directories=
  -c default_transaction_isolation=serializable -c deadlock_timeout=50ms
  -c fsync=off -c log_min_messages=fatal
setup: >
  psql postgres://postgres@{client}/postgres
  -c 'CREATE TABLE IF NOT EXISTS lists (key text PRIMARY KEY, elements bigint[])'
client: {driver: exec, command: attack-sql postgres} # See cmd/attack-sql.
workload: list-append
expect: serializable
clients: 10
rate: 1500
for: 4m
