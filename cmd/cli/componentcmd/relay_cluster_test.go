package componentcmd

import "testing"

func TestClusterEndpointFlag(t *testing.T) {
	if c, err := (&clusterEndpointOptions{endpoint: "shop:6379"}).cluster(); err != nil || c.Name != "shop" || c.ClusterPort != 6379 {
		t.Errorf("got %v, %v", c, err)
	}
	for _, o := range []clusterEndpointOptions{
		{endpoint: "shop"}, {endpoint: ":6379"}, {endpoint: "shop:0"}, {endpoint: "shop:70000"}, {certFile: "c", keyFile: "k"},
		{endpoint: "shop:1", certFile: "c"}, {endpoint: "shop:1", certFile: t.TempDir(), keyFile: t.TempDir()},
	} {
		if _, err := o.cluster(); err == nil {
			t.Errorf("%+v was accepted", o)
		}
	}
}
