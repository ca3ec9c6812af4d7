package keyops

// WithoutKeyspaces ends the help of the commands that could be taken to cover all data.
const WithoutKeyspaces = "\n\nThe keyspaces of etcd's API are separate, and are left out: use `holdfast keyspace` or etcdctl for them."
