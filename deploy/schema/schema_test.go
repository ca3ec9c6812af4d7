package schema_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// tlsMark begins the lines of cluster.yaml that are for encryption only.
const tlsMark = "# tls: "

// etcdMark begins those that serve a keyspace.
const etcdMark = "# etcd: "

// decode reads manifests as an API server does with strict field validation: unknown fields, fields
// that occur twice and values of the wrong type are errors.
func decode(text string) (objects []runtime.Object, err error) {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{corev1.AddToScheme, appsv1.AddToScheme, batchv1.AddToScheme, policyv1.AddToScheme} {
		if err := add(scheme); err != nil {
			return nil, err
		}
	}
	decoder := serializer.NewCodecFactory(scheme, serializer.EnableStrict).UniversalDeserializer()
	for _, document := range strings.Split(text, "\n---\n") {
		object, _, err := decoder.Decode([]byte(document), nil, nil)
		if err != nil {
			return nil, err
		}
		objects = append(objects, object)
	}
	return objects, nil
}

// manifests are the texts of all manifests in deploy, also with the lines for encryption.
func manifests(t *testing.T) map[string]string {
	t.Helper()
	files, err := filepath.Glob("../*.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	texts := map[string]string{}
	for _, file := range files {
		content, err := os.ReadFile(file)
		require.NoError(t, err)
		texts[file] = string(content)
		if strings.Contains(string(content), tlsMark) {
			texts[file+" with TLS"] = strings.ReplaceAll(string(content), tlsMark, "")
		}
		if strings.Contains(string(content), etcdMark) {
			texts[file+" with a keyspace"] = strings.NewReplacer(tlsMark, "", etcdMark, "").Replace(string(content))
		}
	}
	return texts
}

// Every manifest has only fields that Kubernetes 1.28 knows, with values of their types.
func TestManifestsFollowTheSchema(t *testing.T) {
	for name, text := range manifests(t) {
		_, err := decode(text)
		require.NoError(t, err, name)
		_, err = decode(strings.Replace(text, "\nspec:\n", "\nspec:\n  nothing: 1\n", 1))
		require.ErrorContains(t, err, `unknown field "spec.nothing"`, name)
	}
}

// No container depends on a registry to start. Without a policy, Kubernetes pulls an image with the
// tag latest at every start, and ignores the one that was built locally.
func TestContainersUseTheLocalImage(t *testing.T) {
	for name, text := range manifests(t) {
		objects, err := decode(text)
		require.NoError(t, err, name)
		var containers []corev1.Container
		for _, object := range objects {
			var pod corev1.PodSpec
			switch o := object.(type) {
			case *appsv1.StatefulSet:
				pod = o.Spec.Template.Spec
			case *batchv1.Job:
				pod = o.Spec.Template.Spec
			case *batchv1.CronJob:
				pod = o.Spec.JobTemplate.Spec.Template.Spec
			}
			containers = append(append(containers, pod.InitContainers...), pod.Containers...)
		}
		require.Len(t, containers, strings.Count(text, " image: "), name)
		for _, c := range containers {
			require.Equal(t, corev1.PullIfNotPresent, c.ImagePullPolicy, name)
		}
	}
}

// Services, budget, probes and mounts of the cluster name what its pods have.
func TestPartsOfTheClusterFitTogether(t *testing.T) {
	for name, text := range manifests(t) {
		if !strings.Contains(name, "cluster.yaml") {
			continue
		}
		objects, err := decode(text)
		require.NoError(t, err, name)
		var set *appsv1.StatefulSet
		for _, object := range objects {
			if s, is := object.(*appsv1.StatefulSet); is {
				set = s
			}
		}
		pod := set.Spec.Template
		node := pod.Spec.Containers[0]
		ports, volumes := map[string]int32{}, map[string]bool{}
		for _, p := range node.Ports {
			ports[p.Name] = p.ContainerPort
		}
		for _, v := range pod.Spec.Volumes {
			volumes[v.Name] = true
		}
		for _, c := range set.Spec.VolumeClaimTemplates {
			volumes[c.Name] = true
		}
		require.Equal(t, set.Spec.Selector.MatchLabels, pod.Labels)
		for _, p := range []*corev1.Probe{node.StartupProbe, node.LivenessProbe, node.ReadinessProbe} {
			require.Contains(t, ports, p.HTTPGet.Port.StrVal)
		}
		for _, m := range node.VolumeMounts {
			require.Contains(t, volumes, m.Name, name)
			delete(volumes, m.Name)
		}
		require.Empty(t, volumes, "a volume without a mount")
		headless := false
		for _, object := range objects {
			switch o := object.(type) {
			case *corev1.Service:
				require.True(t, labels.SelectorFromSet(o.Spec.Selector).Matches(labels.Set(pod.Labels)))
				headless = headless || o.Name == set.Spec.ServiceName && o.Spec.ClusterIP == corev1.ClusterIPNone && o.Spec.PublishNotReadyAddresses
				for _, p := range o.Spec.Ports {
					require.Equal(t, ports[p.Name], p.Port)
					require.Equal(t, intstr.IntOrString{}, p.TargetPort)
				}
			case *policyv1.PodDisruptionBudget:
				require.Equal(t, pod.Labels, o.Spec.Selector.MatchLabels)
			}
		}
		require.True(t, headless, "nodes find each other by the names that the headless service gives them")
	}
}
