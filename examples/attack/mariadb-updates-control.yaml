# mariadb-updates.yaml with the setting that makes such a transaction fail.
init: >
  mariadb-install-db --no-defaults --datadir={dir}/data --innodb-log-file-size=8M
  --auth-root-authentication-method=normal
start: >
  mariadbd --no-defaults --datadir={dir}/data --socket=/dev/shm/mariadb.sock --skip-name-resolve
  --bind-address={client.host} --port={client.port} --innodb-log-file-size=8M
  --innodb-snapshot-isolation=ON
setup: >
  mariadb --no-defaults -h {client.host} -P {client.port} -u root -e 'CREATE DATABASE IF NOT EXISTS test;
  CREATE TABLE IF NOT EXISTS test.lists (name varchar(20) PRIMARY KEY, elements text)'
client: {driver: exec, command: attack-sql -think 5ms mariadb} # See cmd/attack-sql.
workload: list-append
expect: snapshot-isolation
for: 10s
