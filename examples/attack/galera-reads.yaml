# A node of Galera answers a read before it has applied the commits that other nodes have
# acknowledged. It takes no fault.
nodes: 3
ports: [client, group, ist, sst]
init: >
  mkdir data;
  {first "mariadb-install-db --no-defaults --datadir={dir}/data --innodb-log-file-size=8M --auth-root-authentication-method=normal"}
files:
  my.cnf: |
    [mysqld]
    datadir={dir}/data
    socket=/dev/shm/mariadb.sock
    pid-file={dir}/pid
    bind-address={client.host}
    port={client.port}
    skip-name-resolve
    binlog_format=row
    innodb_autoinc_lock_mode=2
    innodb_log_file_size=8M
    innodb_buffer_pool_size=32M
    wsrep_on=ON
    wsrep_provider=/usr/lib/galera/libgalera_smm.so
    wsrep_cluster_address=gcomm://{each "{group}"}
    wsrep_node_address={group}
    wsrep_sst_receive_address={sst}
    wsrep_provider_options="gmcast.listen_addr=tcp://{group};ist.recv_addr={ist};gcache.size=8M"
start: > # As the service of the package does, a restart first recovers the node's position.
  mariadbd --defaults-file={dir}/my.cnf {once "{first \"--wsrep-new-cluster\"}"}
  {again "--wsrep-start-position=$(mariadbd --defaults-file={dir}/my.cnf --wsrep-recover 2>&1 | sed -n 's/.*Recovered position: //p')"}
exits: [failed to reach primary view, Will never receive state, State transfer request failed]
ready: 3m
setup: >
  mariadb --no-defaults -h {client.host} -P {client.port} -u root -e 'CREATE DATABASE IF NOT EXISTS test;
  CREATE TABLE IF NOT EXISTS test.sets (name varchar(20), element bigint PRIMARY KEY, KEY (name))'
client: {driver: exec, command: attack-sql mariadb} # See cmd/attack-sql.
workload: set
rate: 1000
for: 90s
