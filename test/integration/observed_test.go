package integration

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/wire"
)

// moving is a cluster whose two nodes are on different ports: one host has given its
// first to another cluster.
const moving = `
terraform {
  required_providers {
    redoubt = { source = "terraform.local/redoubtdb/redoubt" }
  }
}

resource "redoubt_cluster" "first" {
  name                   = "first"
  node_memory            = "256MiB"
  acl_name               = "open-access"
  tls_enabled            = false
  num_replicas_per_shard = 0
  availability_zones     = ["a"]
  prevent_data_loss      = false
}

resource "redoubt_cluster" "main" {
  name                = "moving"
  node_memory         = "256MiB"
  acl_name            = "open-access"
  tls_enabled         = false
  availability_zones  = ["a", "b"]
  final_snapshot_name = "moving-last"
  depends_on          = [redoubt_cluster.first]
}
`

// survivesFailovers: a cluster whose primary goes to another port by itself has the endpoint that it
// had and is as it was asked for, also when Terraform or a person has made the configuration of what there was.
func survivesFailovers(t *testing.T, platform *terraform) {
	tf := platform.beside(t, moving)
	tf.run([]int{0}, "apply", "-auto-approve", "-no-color")
	imported := platform.beside(t, `
terraform {
  required_providers {
    redoubt = { source = "terraform.local/redoubtdb/redoubt" }
  }
}

import {
  to = redoubt_cluster.main
  id = "moving"
}
`)
	imported.run([]int{0}, "plan", "-no-color", "-generate-config-out=generated.tf")
	imported.run([]int{0}, "apply", "-auto-approve", "-no-color")
	imported.empty()

	before := clusterStatus(t, tf.api, "moving").ClusterEndpoint
	op, err := tf.api.Clusters.Failover(t.Context(), "moving", wire.Failover{})
	must(t, err)
	await(t, tf.api, op.ID, nil)
	if now := clusterStatus(t, tf.api, "moving").ClusterEndpoint; now != before {
		t.Errorf("the endpoint was %v and is %v", before, now)
	}
	tf.empty()
	imported.empty()

	copied := strings.Replace(moving, `"moving"`, `"moving"`+"\n  port = "+strconv.Itoa(before.Port), 1)
	must(t, os.WriteFile(filepath.Join(tf.dir, "main.tf"), []byte(copied), 0o600))
	tf.empty()

	tf.run([]int{0}, "destroy", "-auto-approve", "-no-color")
	_, err = tf.api.Snapshots.Delete(t.Context(), "moving-last")
	must(t, err)
}
