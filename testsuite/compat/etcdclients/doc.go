// Package etcdclients tests Holdfast's etcd API with judges that other people wrote: etcd itself,
// its clients, and the test suites of etcd and Kubernetes. It is a separate module, so that users
// of Holdfast do not depend on them. README.md says how to run each judge.
//
// # Invariants
//
//	ECLI-1  Requests get the responses and errors that etcd gives, over gRPC and JSON, and watches
//	        get the same events, except for the documented differences.
//	ECLI-2  Mutexes and elections of clientv3/concurrency have one holder, its transactions are
//	        atomic, and a watch sees every event once, while nodes are killed and restarted.
//	ECLI-3  The same holds with TLS for a user with a certificate or a password, who can use only
//	        the granted keys.
//	ECLI-4  The commands of etcdctl work, or say that they are not served.
//	ECLI-5  The validators of etcd's robustness suite accept the histories of its traffic, while
//	        nodes are killed and restarted.
//	ECLI-6  Kubernetes' tests of its storage layer pass, and that layer lists in pages of any size.
//	ECLI-7  kube-apiserver and Patroni keep working while nodes are killed and restarted.
package etcdclients
