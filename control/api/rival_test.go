package api_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/test/stores"
)

func TestSecondPrimaryIsRefused(t *testing.T) {
	s3 := stores.StartVersityGW(t)
	west := s3segments.Config{URL: s3.URL("west"), Endpoint: s3.Endpoint, Region: s3.Region, PathStyle: true, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey, Attempts: 1}
	a := apitest.StartWith(t, api.Access{MirrorStores: map[string]s3segments.Config{"west": west}})
	for name, phase := range map[string]pairing.Phase{"shop": pairing.Promoted, "recovered": pairing.Promoted, "unseen": pairing.Promoted, "alone": pairing.Detached} {
		west.Cluster = name
		bucket, err := s3segments.OpenStore(t.Context(), west)
		if err != nil {
			t.Fatal(err)
		}
		err = pairstore.Open(bucket).Append(t.Context(), &pairing.Record{Format: 1, Number: 1, Generation: 2, Phase: phase, Region: "west", Peer: "east"})
		if bucket.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if err := etcdfence.Open(a.Etcd, "recovered", 0, etcdfence.Options{}).Initialize(t.Context(), etcdfence.Sealed{}); err != nil {
		t.Fatal(err)
	}
	create := func(fields string, status int, want string) {
		t.Helper()
		w := a.Do(t, apitest.Request{Method: "POST", Path: "/v1/clusters", Token: a.Tokens[wire.Admin],
			Body: `{"node_memory":"1GiB","acl_name":"open-access","mirror_store":"west",` + fields + "}"})
		got := w.Header().Get(wire.WarningHeader)
		if w.Code != 201 {
			got = w.Body.String()
		}
		if w.Code != status || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %d %q, want %d %q", fields, w.Code, got, status, want)
		}
	}
	create(`"name":"shop"`, 422, "standby = true")
	create(`"name":"shop","standby":true`, 201, "")
	create(`"name":"shpo","standby":true`, 201, "has no cluster named shpo")
	create(`"name":"new"`, 201, "")
	create(`"name":"alone"`, 201, "detached")
	create(`"name":"recovered"`, 201, "rejoined")
	s3.Kill()
	create(`"name":"unseen"`, 201, "cannot be read")
}

// startEast starts an API with a bucket of its own, and with the mirror store west.
func startEast(t *testing.T) (_ *apitest.API, own, other s3segments.Config) {
	s3 := stores.StartVersityGW(t)
	west := s3segments.Config{URL: s3.URL("west"), Endpoint: s3.Endpoint, Region: s3.Region, PathStyle: true, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey}
	east, access := west, api.Access{MirrorStores: map[string]s3segments.Config{"west": west}}
	east.URL = s3.URL("east")
	a := apitest.StartWith(t, access)
	a.Handler = api.New(api.Config{Etcd: a.Etcd, Store: a.Store, Tokens: token.Open(a.Etcd), Hosts: a.Hosts, Access: access, Objects: east, Logger: slog.New(slog.DiscardHandler)})
	return a, east, west
}

func TestMirrorOfANamesakeIsReported(t *testing.T) {
	a, east, west := startEast(t)
	open := func(c s3segments.Config, cluster string) *s3segments.Store {
		c.Cluster = cluster
		bucket, err := s3segments.OpenStore(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(bucket.Close)
		return bucket
	}
	for _, name := range []string{"reused", "later", "own", "standby"} {
		catalog := fmt.Sprintf("%s%020d", bucketkeys.MirrorCatalogs, 1)
		if err := open(west, name).Put(t.Context(), catalog, []byte(`{"format":1,"number":1,"source":"FIRST"}`), s3segments.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	promoted := &pairing.Record{Format: 1, Number: 1, Generation: 2, Phase: pairing.Promoted, Region: "west", Peer: "east"}
	if err := pairstore.Open(open(west, "second")).Append(t.Context(), promoted); err != nil {
		t.Fatal(err)
	}
	own := s3segments.NewShard(open(east, "own"), 0)
	if err := own.PutOwner(t.Context(), own.NewOwner("FIRST", 1)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		method, path, fields string
		warned               bool
	}{
		{"POST", "", `"name":"reused","mirror_store":"west"`, true},
		{"POST", "", `"name":"new","mirror_store":"west"`, false},
		{"POST", "", `"name":"standby","mirror_store":"west","standby":true`, false},
		{"POST", "", `"name":"later"`, false},
		{"PATCH", "/later", `"version":1,"mirror_store":"west"`, true},
		{"POST", "", `"name":"second"`, false},
		{"PATCH", "/second", `"version":1,"mirror_store":"west"`, true},
		{"POST", "", `"name":"own"`, false},
		{"PATCH", "/own", `"version":1,"mirror_store":"west"`, false},
	} {
		w := a.Do(t, apitest.Request{Method: c.method, Path: "/v1/clusters" + c.path, Token: a.Tokens[wire.Admin],
			Body: `{"node_memory":"1GiB","acl_name":"open-access",` + c.fields + "}"})
		if got := w.Header().Get(wire.WarningHeader); w.Code/100 != 2 || strings.Contains(got, "will not be mirrored") != c.warned {
			t.Errorf("%+v: %d %s, with the warning %q", c, w.Code, w.Body, got)
		}
	}
}

func TestDeletionOfAPrimaryNamesItsStandby(t *testing.T) {
	a, _, _ := startEast(t)
	for name, phase := range map[string]pairing.Phase{"primary": pairing.Primary, "standby": pairing.Following, "detached": pairing.Detached} {
		caller{t, a, a.Tokens[wire.Admin]}.do(201, `POST clusters {"node_memory":"1GiB","acl_name":"open-access","name":"`+name+`"}`)
		if err := pairstore.Publish(t.Context(), a.Etcd, name, &pairing.Record{Format: 1, Number: 1, Generation: 1, Phase: phase, Region: "east", Peer: "west"}); err != nil {
			t.Fatal(err)
		}
		w := a.Do(t, apitest.Request{Method: "DELETE", Path: "/v1/clusters/" + name, Token: a.Tokens[wire.Admin]})
		if got := w.Header().Get(wire.WarningHeader); w.Code != 202 || strings.Contains(got, "redoubt promote") != (phase == pairing.Primary) {
			t.Errorf("%s: %d %s, with the warning %q", name, w.Code, w.Body, got)
		}
	}
}
