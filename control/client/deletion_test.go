package client_test

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"testing"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/internal/apitest"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/test/badobjects"
)

func TestDeletionFallsBackForAnOlderControlPlane(t *testing.T) {
	var accepted wire.DeleteCluster
	older := badobjects.Func(func(r *http.Request) (*http.Response, error) {
		sent, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		var d wire.DeleteCluster
		if err := json.Unmarshal(sent, &d); err != nil {
			return nil, err
		}
		if d.DefaultFinalSnapshot {
			const refusal = `{"type":"` + wire.ProblemInvalid + `","status":422,"errors":[{"path":"default_final_snapshot"}]}`
			header := http.Header{"Content-Type": {"application/problem+json"}}
			return &http.Response{StatusCode: http.StatusUnprocessableEntity, Header: header, Body: body(refusal)}, nil
		}
		accepted = d
		return &http.Response{StatusCode: http.StatusAccepted, Header: http.Header{"Content-Type": {"application/json"}}, Body: body("{}")}, nil
	})
	c, err := client.New(client.Config{URL: "https://127.0.0.1", Token: "rdt_test", Transport: older})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	_, tooOld, err := c.Clusters.DeleteCompatibly(t.Context(), "main", wire.DeleteCluster{DefaultFinalSnapshot: true, Generation: new(uint64(3))})
	if err != nil || !tooOld {
		t.Fatalf("too old %v, %v", tooOld, err)
	}
	if accepted.Generation == nil || *accepted.Generation != 3 {
		t.Errorf("the second request would also delete a standby that was promoted meanwhile: %+v", accepted)
	}
}

func TestContradictoryDeletionDoesNotFallBack(t *testing.T) {
	c := connect(t, apitest.Start(t), wire.Admin)
	if _, err := c.Clusters.Create(t.Context(), cluster("main")); err != nil {
		t.Fatal(err)
	}
	_, _, err := c.Clusters.DeleteCompatibly(t.Context(), "main", wire.DeleteCluster{FinalSnapshotName: "last", SkipFinalSnapshot: true})
	if _, refused := errors.AsType[*client.InvalidError](err); !refused {
		t.Errorf("got %v, want a refusal", err)
	}
}
