# The settings of one node, for holdfast.service. `holdfast server --help` lists all settings, and
# `holdfast config show server --config FILE` checks them.
server:
  # Uncomment it, and give each node its own ID. The node does not start without one.
  # id: 1
  cluster: mine
  # The nodes that create the cluster; the same on all nodes. Later they only help to find it.
  peers:
    1: node1.example.com:7001
    2: node2.example.com:7001
    3: node3.example.com:7001
  # The address of a node that peers does not name. Such a node joins the cluster.
  # advertise: node4.example.com:7001
  listen: 0.0.0.0:7001
  # Without certificates, anyone who reaches the port can read, write and delete everything.
  # `holdfast certs create` makes them. The user holdfast must be able to read the files.
  # tls-dir: /etc/holdfast/tls
  # Keyspaces for etcd's clients, each on its own port; the same on all nodes. An address that other
  # machines can reach needs tls-dir.
  # etcd-listen: [default=0.0.0.0:2379]
  data: /var/lib/holdfast
  # Uncomment it after the first start: then an unmounted disk is never taken for a new node.
  # new: no
  # For Prometheus; also has profiles, so keep it private.
  metrics-addr: 127.0.0.1:7002
