package admin

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

func TestStatusGivesUpOnAHungStore(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	store, err := s3segments.OpenStore(t.Context(), s3segments.Config{
		URL: "s3://bucket", Cluster: "shop", Endpoint: "http://" + silent.Addr().String(), PathStyle: true, Region: "us-east-1", AccessKey: "key", SecretKey: "secret",
	})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	c := &clusterlog.Cluster{Store: store, Snapshots: snapshot.Open(store, "shop", snapshot.Options{})}
	if _, err := listUnlessHung(t.Context(), c, time.Millisecond); err == nil || !strings.Contains(err.Error(), "not answered within 1ms") {
		t.Errorf("got %v", err)
	}
}
