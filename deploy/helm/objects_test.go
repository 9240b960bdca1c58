// Package helm holds the Helm chart and its tests. The tests run the rendered containers as local processes,
// and under real kubelets with the build tag kube.
//
// Each shard is a Deployment, and a hook runs `redoubt reshard` when shards are added. The chart cannot read
// etcd. It accepts the removal of a shard only if one of its pods has exited with the message of
// node.ErrShardRemoved.
package helm

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/yamljson"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	chart     = "./redoubt"
	namespace = "db"
	patience  = 3 * time.Minute
)

// undecided are the required values, except for the choices about TLS and the master key.
var undecided = []string{"--namespace", namespace, "--set", "image.repository=registry.example/redoubt,image.tag=1.0.0,store.url=s3://bucket/prefix"}

// least is what every install has to say. The choices are in a file, so that a later file can override them.
var least = slices.Concat(undecided, []string{"-f", "testdata/unprotected.yaml"})

// object is what the tests read of any kind. Kubernetes's own types would add its modules to go.mod.
type object struct {
	Kind     string
	Metadata struct {
		Name                string
		Labels, Annotations map[string]string
	}
	Immutable bool
	Data      map[string]string
	Spec      struct {
		Replicas, MaxUnavailable int
		Template                 *object
		Selector                 map[string]any
		Ports                    []servicePort
		Groups                   []any
		Ingress                  []struct {
			Ports []servicePort
			From  []struct {
				PodSelector struct{ MatchLabels map[string]string }
			}
		}
		UpdateStrategy struct{ RollingUpdate struct{ Partition int } }

		TopologySpreadConstraints  []struct{ LabelSelector map[string]any }
		InitContainers, Containers []container
		Volumes                    []volume
	}
}

type servicePort struct {
	Port       int
	TargetPort string
}

type container struct {
	Name          string
	Command, Args []string
	EnvFrom       []struct{ SecretRef, ConfigMapRef reference }
	Env           []struct {
		Name, Value string
		ValueFrom   struct{ FieldRef, SecretKeyRef reference }
	}
	Ports []struct {
		Name          string
		ContainerPort int
	}
	VolumeMounts                 []struct{ Name, MountPath string }
	StartupProbe, ReadinessProbe struct{ HTTPGet struct{ Path, Port string } }
}

type volume struct {
	Name        string
	Secret      struct{ SecretName string }
	DownwardAPI struct {
		Items []struct {
			Path     string
			FieldRef reference
		}
	}
}

type reference struct{ Name, Key, FieldPath string }

// selects tells whether the selector of o, of either form, matches the labels of another.
func (o object) selects(other object) bool {
	labels := o.Spec.Selector
	if inner, ok := labels["matchLabels"].(map[string]any); ok {
		labels = inner
	}
	for key, value := range labels {
		if other.Metadata.Labels[key] != value {
			return false
		}
	}
	return len(labels) > 0
}

// objects are keyed by "Kind/name".
type objects map[string]object

func (all objects) add(o object) { all[o.Kind+"/"+o.Metadata.Name] = o }

func (all objects) get(t *testing.T, key string) object {
	t.Helper()
	o, ok := all[key]
	if !ok {
		t.Fatalf("there is no %s", key)
	}
	return o
}

// helm runs a command that needs no cluster, and keeps the user's from it.
func helm(t *testing.T, args ...string) (string, error) {
	t.Helper()
	out, code, err := testenv.Run(t.Context(), testenv.Command{
		Name: "helm", Path: testenv.Tool(t, "helm"), Args: append(args, "--kube-version", "1.30.0"),
		Env: []string{"KUBECONFIG=" + filepath.Join(t.TempDir(), "none")},
	})
	if err == nil && code != 0 {
		err = fmt.Errorf("helm %s: %s", strings.Join(args, " "), out)
	}
	return out, err
}

// template is the manifest of the release "shop".
func template(t *testing.T, args ...string) string {
	t.Helper()
	out, err := helm(t, slices.Concat([]string{"template", "shop", chart}, least, args)...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func render(t *testing.T, args ...string) objects {
	t.Helper()
	return parse(t, template(t, args...))
}

func parse(t *testing.T, manifest string) objects {
	t.Helper()
	all := objects{}
	for doc := range strings.SplitSeq(manifest, "\n---\n") {
		var o object
		if err := yamljson.Unmarshal([]byte(doc), &o); err != nil {
			t.Fatalf("%v in\n%s", err, doc)
		}
		all.add(o)
	}
	return all
}
