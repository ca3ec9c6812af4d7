# PostgreSQL 12.3 overlooks a conflict if a row is inserted and updated while another transaction
# reads it, and so permits write skew at SERIALIZABLE. It takes no fault.
init: initdb-12.3 --no-sync --no-locale --auth trust --username postgres data
start: >
  postgres-12.3 -D data -h {client.host} -p {client.port} -c unix_socket_directories=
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
