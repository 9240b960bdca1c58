package exporter

import (
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// deleteCluster removes what a control plane does, in the same order.
func (s *source) deleteCluster(node *cluster.Node) {
	node.Kill()
	s.S3.Kill() // it may still be storing the node's last upload
	must(s.t, os.RemoveAll(s.S3.ObjectPath(strings.TrimPrefix(s.StoreURL, s.S3.URL(""))+"/"+s.Name)))
	_, err := s.Client.Delete(s.t.Context(), "/redoubt/"+s.Name+"/", clientv3.WithPrefix())
	must(s.t, err)
	s.S3.Restart()
}

func TestExportEndsWithItsCluster(t *testing.T) {
	testenv.Extended(t)
	s, server := startSource(t, 1), startTarget(t, testenv.RedisDebian)
	s.primary().do("SET k old")
	s.serve()
	server.follow(s.addr(0))
	server.do("REPLICAOF NO ONE")

	t.Log("an exporter that has missed the deletion does not serve the next cluster of that name")
	s.exporter.Stop()
	s.deleteCluster(s.Primary())
	next := s.AddNode(cluster.NodeOptions{})
	peer{t, next.Addr}.await("SET k new", "OK")
	server.replicaOf(s.addr(0))
	s.exporter.Cont()
	s.awaitExit("cluster shop was deleted and created again")
	contains(t, server.do("GET k"), "old")

	t.Log("a deletion ends a stream")
	s.serve()
	server.await("GET k", "new")
	s.deleteCluster(next)
	s.awaitExit("cluster shop was deleted,")
	contains(t, server.do("GET k"), "new")
}
