package api_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
)

// caller asks with one token.
type caller struct {
	t     *testing.T
	a     *apitest.API
	token string
}

// do sends "METHOD path [body]", the path without /v1/, and returns the answer.
func (c caller) do(want int, request string) string {
	c.t.Helper()
	parts := append(strings.SplitN(request, " ", 3), "")
	w := c.a.Do(c.t, apitest.Request{Method: parts[0], Path: "/v1/" + parts[1], Body: parts[2], Token: c.token})
	if w.Code != want {
		c.t.Errorf("%s: want %d, got %d %s", request, want, w.Code, w.Body)
	}
	return w.Body.String()
}

func parsed[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return v
}

const anybody = `"access_string":"on","authentication":"no-password-required"`

// twoTeams has one of each kind named shop, one named bank, and a token for the former.
func twoTeams(t *testing.T) (admin, shop caller) {
	a := apitest.Start(t)
	admin = caller{t, a, a.Tokens[wire.Admin]}
	shop = caller{t, a, string(parsed[wire.CreatedToken](t, admin.do(201, `POST tokens {"role":"operate","clusters":["shop","shop-*"]}`)).Secret)}
	for name, by := range map[string]caller{"shop": shop, "bank": admin} {
		for _, request := range []string{
			`POST users {"name":"X",` + anybody + `}`, `POST acls {"name":"X","user_names":["X","default"]}`, `POST parameter-groups {"name":"X"}`,
			`POST clusters {"name":"X","node_memory":"1GiB","acl_name":"X","parameter_group_name":"X"}`, `POST snapshots {"name":"X","cluster_name":"X"}`,
		} {
			by.do(201, strings.ReplaceAll(request, "X", name))
		}
	}
	return admin, shop
}

// No route changes, shows or names what is another cluster's.
func TestScopeOnEveryRoute(t *testing.T) {
	admin, shop := twoTeams(t)
	admin.do(201, `POST clusters {"name":"bank-2","node_memory":"1GiB","acl_name":"open-access"}`)
	op := parsed[wire.Operation](t, admin.do(202, "POST clusters/bank/failover"))
	before := admin.do(200, "GET events")
	for _, r := range api.Routes() {
		path, ok := strings.CutPrefix(strings.NewReplacer("{name}", "bank", "{id}", op.ID).Replace(r.Path), "/v1/")
		request, one := r.Method+" "+path, strings.Contains(r.Path, "{")
		switch {
		case !ok:
		case r.Method == http.MethodGet && strings.HasPrefix(path, wire.Issuers): // they belong to no cluster
		case r.Method == http.MethodGet && !one && path != "hosts" && r.Role != wire.Admin:
			if got := shop.do(200, request); strings.Contains(got, "bank") || !strings.Contains(got, "shop") {
				t.Errorf("%s: %s", request, got)
			}
		case request == "POST snapshots":
			shop.do(403, request+` {"name":"shop-2","cluster_name":"bank"}`)
		case r.Method == http.MethodPost && !one:
			shop.do(403, request+` {"name":"shopping"}`)
		case r.Method == http.MethodPut || r.Method == http.MethodPatch || strings.HasSuffix(path, "/plan-update"):
			shop.do(403, request+` {"version":7}`)
		default:
			shop.do(403, request)
		}
	}
	for _, path := range []string{"events?resource=clusters/bank", "operations?resource=snapshots/bank", "clusters?limit=1"} {
		if got := shop.do(200, "GET "+path); strings.Contains(got, "bank") || strings.Contains(got, `"next"`) {
			t.Errorf("%s: %s", path, got)
		}
	}
	if got := parsed[wire.List[any]](t, shop.do(200, "GET users?limit=1")); got.Next != "default" {
		t.Errorf("first page: %v", got)
	}
	if admin.do(200, "GET events") != before {
		t.Error("something was changed")
	}
}

func TestScopeCannotBeWidened(t *testing.T) {
	admin, shop := twoTeams(t)
	const another = `POST clusters {"name":"shop-2","node_memory":"1GiB","acl_name":"open-access",`
	shop.do(403, another+`"snapshot_name":"bank"}`)
	shop.do(403, another+`"snapshot_uris":["s3://b/bank/snapshots/bank/0000.rdb"]}`)
	shop.do(403, another+`"parameter_group_name":"bank"}`)
	shop.do(403, `PATCH clusters/shop {"version":1,"acl_name":"bank"}`)
	shop.do(403, `PATCH acls/shop {"version":1,"user_names":["bank"]}`)
	shop.do(422, `PATCH snapshots/shop {"version":1,"cluster_name":"bank"}`)
	shop.do(422, `DELETE clusters/shop {"final_snapshot_name":"bank"}`)
	admin.do(201, `POST snapshots {"name":"shop-by-name","cluster_name":"bank"}`)
	shop.do(403, another+`"snapshot_name":"shop-by-name"}`)
	shop.do(201, another+`"snapshot_name":"shop"}`)
	shop.do(403, `DELETE snapshots/shop`)

	// What it was given to use, it reads and may go on using.
	admin.do(201, `POST users {"name":"monitor",`+anybody+`}`)
	admin.do(200, `PATCH acls/shop {"version":1,"user_names":["shop","monitor"]}`)
	shop.do(200, `GET users/monitor`)
	shop.do(403, `PATCH users/monitor {"version":1}`)
	shop.do(200, `PATCH acls/shop {"version":2,"tags":{"a":"b"}}`)

	// Its own it changes only while nobody else has it.
	shop.do(200, `PATCH users/shop {"version":1}`)
	admin.do(200, `PATCH clusters/bank {"version":1,"acl_name":"shop","parameter_group_name":"shop"}`)
	for _, kind := range []string{wire.Users, wire.ACLs, wire.ParameterGroups} {
		shop.do(403, "PATCH "+kind+`/shop {"version":1}`)
		shop.do(403, "DELETE "+kind+"/shop")
	}
	admin.do(200, `PATCH clusters/bank {"version":2,"acl_name":"open-access"}`)
	admin.do(200, `PATCH acls/bank {"version":1,"user_names":["shop"]}`)
	shop.do(403, `PATCH users/shop {"version":1}`)

	for _, scope := range []string{`"admin","clusters":["shop"]`, `"read","clusters":[]`, `"read","clusters":[""]`, `"read","clusters":["*"]`} {
		admin.do(422, `POST tokens {"role":`+scope+`}`)
	}
	// A control plane that knows no scopes compares with the field hash.
	kept, err := admin.a.Etcd.Get(t.Context(), "/redoubt-control/tokens/"+strings.Split(shop.token, "_")[1])
	if err != nil || parsed[struct{ Hash string }](t, string(kept.Kvs[0].Value)).Hash != "" {
		t.Errorf("an older control plane would take it for all clusters: %v", err)
	}
}

func TestScopeSeesItsSnapshotGo(t *testing.T) {
	admin, shop := twoTeams(t)
	gone := parsed[wire.Resource[any]](t, shop.do(202, "DELETE snapshots/shop"))
	leader, err := admin.a.Etcd.Put(t.Context(), "leader", "")
	if err == nil {
		err = admin.a.Store.Snapshots.Remove(t.Context(), store.Fence{Key: "leader", CreateRevision: leader.Header.Revision}, "shop")
	}
	if err != nil {
		t.Fatal(err)
	}
	shop.do(200, "GET operations/"+gone.Operation)
	shop.do(404, "GET snapshots/shop")
}

func TestTokensExpireByDefault(t *testing.T) {
	a := apitest.Start(t)
	admin := caller{t, a, a.Tokens[wire.Admin]}
	if made := parsed[wire.Token](t, admin.do(201, `POST tokens {"role":"read"}`)); made.Expires.Sub(made.Created).Round(time.Hour) != 90*24*time.Hour || !made.Sliding {
		t.Errorf("by default: %+v", made)
	}
	for _, got := range []string{admin.do(201, `POST tokens {"role":"read","never_expires":true}`), admin.do(200, "GET tokens/self")} {
		if strings.Contains(got, "expires") {
			t.Errorf("one without an end: %s", got)
		}
	}
	if parsed[wire.Token](t, admin.do(201, `POST tokens {"role":"read","expires":"2999-01-01T00:00:00Z"}`)).Sliding {
		t.Error("an explicit expiry slides")
	}
	admin.do(422, `POST tokens {"role":"read","never_expires":true,"expires":"2999-01-01T00:00:00Z"}`)
}
