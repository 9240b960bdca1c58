package api_test

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

const copyOf = `{"name":"shop-2","node_memory":"1GiB","acl_name":"open-access",`

func TestRestoreNeedsItsSource(t *testing.T) {
	admin, shop := twoTeams(t)
	for _, k := range []struct {
		by           caller
		status       int
		source, want string
	}{
		{shop, 403, `"restore_from":"bank"`, "clusters/bank is outside it"},
		{shop, 403, `"restore_from":"nothing"`, "is outside it"},
		{shop, 403, `"snapshot_uris":["s3://b/a.rdb"]`, "any cluster"},
		{shop, 422, `"restore_from":"shop","restore_at":"-2d"`, "too early"},
		{shop, 422, `"restore_from":"shop","restore_at":"lunch"`, "is not a time"},
		{shop, 422, `"restore_from":"shop","restore_at":"now","restore_at_seq":4`, "not both"},
		{shop, 422, `"restore_from":"shop","restore_at_seq":-4`, "not -4"},
		{shop, 422, `"restore_from":"shop-2"`, "a different name"},
		{shop, 422, `"restore_at":"-1m"`, "is required with restore_at"},
		{admin, 422, `"restore_from":"shop","snapshot_uris":["s3://b/a.rdb"]`, "not both"},
		{admin, 422, `"snapshot_uris":["s3://closed/a.rdb"]`, "may not be read"},
		{admin, 422, `"snapshot_uris":["s3://sharded/0000.rdb"]`, "incomplete"},
	} {
		for _, request := range []string{"POST clusters " + copyOf, "POST clusters/shop-2/check-source {"} {
			if got := k.by.do(k.status, request+k.source+"}"); !strings.Contains(got, k.want) {
				t.Errorf("%s%s: %s", request, k.source, got)
			}
		}
	}
	shop.do(422, "POST clusters "+copyOf+`"restore_from":"shop-3"}`)
	for source, missing := range map[string]int{"shop": 0, "shop-3": 1} {
		if got := parsed[wire.SourceCheck](t, shop.do(200, `POST clusters/shop-2/check-source {"restore_from":"`+source+`"}`)); len(got.Missing) != missing {
			t.Errorf("%s: %v", source, got)
		}
	}
	shop.do(404, "GET clusters/shop-2")
}

func TestIncompleteFilesCanBeAllowed(t *testing.T) {
	admin, _ := twoTeams(t)
	const source = `"snapshot_uris":["s3://sharded/0000.rdb"],"allow_incomplete":true}`
	admin.do(200, "POST clusters/shop-2/check-source {"+source)
	if got := admin.do(201, "POST clusters "+copyOf+source); !strings.Contains(got, "allow_incomplete") {
		t.Errorf("the cluster is %s", got)
	}
}

func TestRestoreIsFixedWhenAsked(t *testing.T) {
	_, shop := twoTeams(t)
	shop.do(200, `PATCH clusters/shop {"version":1,"kms_key_arn":"file:/key","encrypt_snapshots":true}`)
	ask := func() spec.Cluster {
		w := shop.a.Do(t, apitest.Request{Method: "POST", Path: "/v1/clusters", Token: shop.token,
			Body: copyOf + `"restore_from":"shop","restore_at":"-10m"}`, Header: map[string]string{wire.IdempotencyKey: "k"}})
		if w.Code != 201 {
			t.Fatal(w.Body)
		}
		return parsed[wire.Resource[spec.Cluster]](t, w.Body.String()).Spec
	}
	before := time.Now()
	made := ask()
	at, err := time.Parse(time.RFC3339, made.RestoreAt)
	if asked := at.Add(10 * time.Minute); err != nil || asked.Before(before) || asked.After(time.Now()) {
		t.Errorf("ten minutes before %v: %q", before, made.RestoreAt)
	}
	if made.KMSKeyARN != "file:/key" || !made.EncryptSnapshots {
		t.Errorf("the copy is less protected: %+v", made)
	}
	if again := ask(); again.RestoreAt != made.RestoreAt {
		t.Errorf("sent again: %s", again.RestoreAt)
	}
	shop.do(409, "POST clusters "+copyOf+`"restore_from":"shop"}`)
	shop.do(422, `PATCH clusters/shop-2 {"version":1,"restore_at":"-1m"}`)
	if got := shop.do(200, "PUT clusters/shop-2 "+copyOf+`"version":1,"description":"by an older client"}`); !strings.Contains(got, made.RestoreAt) {
		t.Error(got)
	}
}
