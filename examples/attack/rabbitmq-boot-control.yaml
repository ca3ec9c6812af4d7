# The control for rabbitmq-boot.yaml: once the files of the first boot have been written back, quorum
# queues deliver every confirmed message.
nodes: 3
ports: {amqp: 5672}
files:
  .erlang.cookie: gallery
  enabled_plugins: "[]."
  rabbitmq.conf: |
    loopback_users = none
    log.console = true
    log.file = false
    cluster_formation.peer_discovery_backend = classic_config
    {each "cluster_formation.classic_config.nodes.{id} = rabbit@{host}" "\n"}
start: >
  HOME={dir} RABBITMQ_CONFIG_FILE={dir}/rabbitmq.conf RABBITMQ_ENABLED_PLUGINS_FILE={dir}/enabled_plugins
  RABBITMQ_MNESIA_BASE={dir}/data RABBITMQ_LOG_BASE={dir}/log rabbitmq-server
setup: HOME={dir} rabbitmqctl --node rabbit@{host} await_online_nodes {nodes}
client: {driver: exec, command: attack-rabbitmq} # See cmd/attack-rabbitmq.
workload: queue
expect: durable
faults: [power-loss, kill, partition]
writeback: 1s # A new queue does not sync its configuration either.
ready: 4m
patience: 2m
rate: 50
for: 60s
