# RabbitMQ does not sync some of the files that it writes at its first boot. After a power loss they
# are empty, and no node boots.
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
faults: [power-loss]
crash-first-start: false
ready: 4m
rate: 50
for: 10s
