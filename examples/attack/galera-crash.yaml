# Galera's manual calls innodb_flush_log_at_trx_commit=0 safe, because a node can recover from the
# others. If all nodes lose power, commits are lost.
nodes: 3
ports: [client, group, ist, sst]
init: >
  mkdir data;
  {first "mariadb-install-db --no-defaults --datadir={dir}/data --innodb-log-file-size=8M --auth-root-authentication-method=normal"}
files:
  notify: | # Galera does not sync the files that a joining node has received.
    #!/bin/sh
    sync -f {dir}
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
    wsrep_notify_cmd={dir}/notify
    wsrep_provider=/usr/lib/galera/libgalera_smm.so
    wsrep_cluster_address=gcomm://{each "{group}"}
    wsrep_node_address={group}
    wsrep_sst_receive_address={sst}
    wsrep_provider_options="gmcast.listen_addr=tcp://{group};ist.recv_addr={ist};gcache.size=8M"
    innodb_flush_log_at_trx_commit=0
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
expect: durable
# After a second crash during its recovery, Galera needs an operator.
faults: [{kind: power-loss, nodes: all, mode: once}]
rate: 100
for: 8s
