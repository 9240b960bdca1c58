package client_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
)

// impatient hides Retry-After, so that a client retries soon.
type impatient struct{ next http.RoundTripper }

func (i impatient) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := i.next.RoundTrip(r)
	if err == nil {
		resp.Header.Del("Retry-After")
	}
	return resp, err
}

func TestStreamThatWaitsForMemoryMissesNoChange(t *testing.T) {
	a := apitest.Start(t)
	c, err := client.New(client.Config{URL: a.URL, Token: wire.Secret(a.Tokens[wire.Admin]), Transport: impatient{a.HTTP.Transport}})
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.Clusters.Create(t.Context(), cluster("shop"))
	if err != nil {
		t.Fatal(err)
	}

	var got strings.Builder
	query := client.ChangesQuery{From: "now", Match: []string{"waiting"}, Values: true, Once: true}
	err = c.Clusters.Changes(t.Context(), "shop", query, func(l client.Line) error {
		got.Write(l.Change)
		return nil
	})
	if err != nil || !strings.Contains(got.String(), `"seq":8`) {
		t.Errorf("got %q, %v; want the change after entry 7, where the first attempt began", &got, err)
	}
}
