package managed

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
)

func TestConnectionAdvice(t *testing.T) {
	status := spec.ClusterStatus{ClusterEndpoint: spec.Endpoint{Address: "b", Port: 7}, EndpointHosts: []string{"a", "b"}}
	for want, c := range map[string]spec.Cluster{
		"--nodes b:7,a:7 --node-ca 'the ca'\n": {TLSEnabled: true},
		"--nodes b:7,a:7\n":                    {},
		"--nodes b:7,a:7 --shard-port 7000\n":  {ClusterMode: spec.ModeEnabled},
		"b:7, a:7\nGive your cluster client":   {ClusterMode: spec.ModeEnabled},
	} {
		if got := DescribeConnection(c, status, "the ca").advice(); !strings.Contains(got, want) || !strings.Contains(got, "names one server") {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

func TestConnectionAdviceWithoutEndpoint(t *testing.T) {
	a, b := spec.Endpoint{Address: "a", Port: 7}, spec.Endpoint{Address: "b", Port: 8}
	status := spec.ClusterStatus{ClusterEndpoint: b, Shards: []spec.ShardStatus{{Nodes: []spec.NodeStatus{{Endpoint: a}, {Endpoint: b}, {}}}}}
	if got := DescribeConnection(spec.Cluster{}, status, "").advice(); !strings.Contains(got, "does not follow a failover") || !strings.Contains(got, "--nodes b:8,a:7\n") {
		t.Error(got)
	}
	status.ClusterEndpoint.Port, status.PrimaryPort = 9, 9
	if got := DescribeConnection(spec.Cluster{}, status, ""); got.OneNode || len(got.Addresses) != 1 {
		t.Errorf("with an endpoint: %+v", got)
	}
}
