# The control for postgres-skew.yaml: at SERIALIZABLE, PostgreSQL aborts one of the transactions.
nodes: 1
ports: [client]
init: initdb --no-sync --no-locale --auth trust --username postgres data
start: >
  postgres -D data -h {client.host} -p {client.port} -c unix_socket_directories=
  -c default_transaction_isolation=serializable -c deadlock_timeout=50ms
setup: >
  psql postgres://postgres@{on 1 "{client}"}/postgres
  -c 'CREATE TABLE IF NOT EXISTS lists (key text PRIMARY KEY, elements bigint[])'
client: {driver: exec, command: attack-sql -think 20ms postgres} # See cmd/attack-sql.
workload: list-append
expect: serializable
for: 10s
rate: 60
