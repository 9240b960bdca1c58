package client_test

import (
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestContradictoryDeletionIsRefused(t *testing.T) {
	c := connect(t, apitest.Start(t), wire.Admin)
	if _, err := c.Clusters.Create(t.Context(), cluster("main")); err != nil {
		t.Fatal(err)
	}
	_, err := c.Clusters.DeleteWith(t.Context(), "main", wire.DeleteCluster{FinalSnapshotName: "last", SkipFinalSnapshot: true})
	if _, refused := errors.AsType[*client.InvalidError](err); !refused {
		t.Errorf("got %v, want a refusal", err)
	}
}
