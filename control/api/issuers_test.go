package api_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/test/oidcstub"
)

func (c caller) answers(status int, want, request string) {
	c.t.Helper()
	if got := c.do(status, request); !strings.Contains(got, want) {
		c.t.Errorf("%.100s: %s, want %q", request, got, want)
	}
}

func (c caller) putKey(key, value string) {
	c.t.Helper()
	if _, err := c.a.Etcd.Put(c.t.Context(), key, value); err != nil {
		c.t.Fatal(err)
	}
}

func TestIssuers(t *testing.T) {
	admin, shop := twoTeams(t)
	issuer := oidcstub.Start(t)
	create := fmt.Sprintf(`POST issuers {"name":"shop-k8s","url":%q,"ca":%q}`, issuer.URL, issuer.CA)

	// Only an admin makes the control plane request a URL.
	operator := caller{t, admin.a, admin.a.Tokens[wire.Operate]}
	shop.do(403, create)
	operator.do(403, create)
	if issuer.Asked.Load() > 0 {
		t.Error("a refused request has reached the issuer")
	}
	admin.answers(422, "cannot fetch the issuer's keys", fmt.Sprintf(`POST issuers {"name":"shop-k8s","url":%q}`, issuer.URL))
	admin.do(201, create)
	operator.do(403, `PATCH issuers/shop-k8s {"version":1,"url":"https://127.0.0.1:1"}`)
	operator.do(403, `POST issuers/shop-k8s/plan-update {"url":"https://127.0.0.1:1"}`)
	shop.do(403, "DELETE issuers/shop-k8s")
	shop.answers(200, `"status":"pending"`, "GET issuers/shop-k8s")

	for change, why := range map[string]string{
		`"url":"http://a.example"`:                                              "must be an https URL",
		`"url":"https://a.example/.well-known/x"`:                               "without /.well-known/",
		`"url":"https://me:secret@a.example"`:                                   "must not contain a login",
		`"url":"https://127.0.0.1:1"`:                                           "cannot be changed",
		`"keep_keys":"1m"`:                                                      "from 15m to 30d",
		`"ca":"-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n"`: "only certificates",
		`"ca":"","keys":"{\"keys\":[{\"kty\":\"oct\",\"k\":\"AA\"}]}"`:          "only public keys",
	} {
		admin.answers(422, why, `PATCH issuers/shop-k8s {"version":1,`+change+`}`)
	}

	// During an outage, the keys can be kept for longer.
	issuer.Away.Store(true)
	record := fmt.Sprintf(`{"url":%q,"keys":%s,"fetched":%q,"error":"down"}`, issuer.URL, issuer.Keys(), time.Now().Add(-25*time.Hour).Format(time.RFC3339))
	admin.putKey("/redoubt-control/issuer-keys/"+idtoken.Issuer{URL: issuer.URL, CA: issuer.CA}.ID(), record)
	admin.answers(200, `"status":"expired"`, "GET issuers/shop-k8s")
	admin.do(200, `PATCH issuers/shop-k8s {"version":1,"keep_keys":"7d"}`)
	admin.answers(200, `"status":"failing","key_ids":["key"]`, "GET issuers")

	static := fmt.Sprintf(`"ca":"","keys":%q}`, issuer.Keys())
	admin.answers(200, "no longer fetched", `POST issuers/shop-k8s/plan-update {`+static)
	admin.do(200, `PATCH issuers/shop-k8s {"version":2,`+static)
	admin.answers(200, `"status":"active"`, "GET issuers/shop-k8s")
	issuer.RotateTo("next")
	admin.answers(200, `the key \"key\" no longer log in`, fmt.Sprintf(`POST issuers/shop-k8s/plan-update {"keys":%q}`, issuer.Keys()))
}

func TestUsersWithTokens(t *testing.T) {
	admin, shop := twoTeams(t)
	issuer := oidcstub.NewOffline(t, "https://issuer.example")
	admin.do(201, fmt.Sprintf(`POST issuers {"name":"k8s","url":%q,"keys":%q}`, issuer.URL, issuer.Keys()))
	const create = `POST users {"name":"shop-app","access_string":"on","authentication":"oidc",`
	const tokens = `"issuer":"k8s","audience":"redoubt","subject":"app"`

	for fields, why := range map[string]string{
		`"issuer":"nothing","audience":"redoubt","subject":"app"`:                  "nothing",
		`"issuer":"https://issuer.example","audience":"redoubt","subject":"app"`:   "not its URL",
		`"issuer":"k8s","subject":"app"`:                                           "is required",
		`"issuer":"k8s","audience":"https://issuer.example","subject":"app"`:       "audience of your own",
		`"issuer":"k8s","audience":"redoubt","subject":"*"`:                        "every token",
		`"issuer":"k8s","audience":"redoubt","subject":"*","claims":{"aud":"any"}`: "in every token",
		`"issuer":"k8s","audience":"redoubt","subject":"eyJa.eyJb.c"`:              "not a token",
		tokens + `,"passwords":["a long enough password"]`:                         "must not be set",
	} {
		shop.answers(422, why, create+fields+"}")
	}
	shop.answers(422, "only Amazon can verify", `POST users {"name":"shop-app","access_string":"on","authentication":"iam"}`)
	shop.answers(422, "only when authentication is", `POST users {"name":"shop-app",`+anybody+`,`+tokens+`}`)
	shop.answers(201, `"subject":"app"`, create+tokens+"}")
	admin.answers(409, "shop-app", "DELETE issuers/k8s")

	// A node of an earlier release runs.
	old, err := etcdfence.Open(admin.a.Etcd, "shop", 0, etcdfence.Options{}).Register(t.Context(), etcdfence.NodeInfo{ID: "old"})
	if err != nil {
		t.Fatal(err)
	}
	const join = `PATCH acls/shop {"version":1,"user_names":["shop","shop-app"]}`
	shop.answers(409, "node old is too old", join)
	shop.answers(409, "node old is too old", `PATCH users/shop {"version":1,"authentication":"oidc",`+tokens+`}`)
	old.Close()
	shop.do(200, join)

	shop.answers(200, `claim \"team\" = \"a\", instead of`, `POST users/shop-app/plan-update {"claims":{"team":"a"}}`)
	if got := shop.do(200, `PATCH users/shop-app {"version":1,"authentication":"password","passwords":["a long enough password"]}`); strings.Contains(got, "k8s") {
		t.Errorf("a user with a password keeps its issuer: %s", got)
	}
	shop.answers(200, `"password_count":0`, `PATCH users/shop-app {"version":2,"authentication":"oidc",`+tokens+`}`)

	shop.do(200, `PATCH users/shop-app {"version":3,"access_string":"off"}`)
}

func TestIssuerOfAnInheritedUser(t *testing.T) {
	admin, _ := twoTeams(t)
	issuer := oidcstub.NewOffline(t, "https://issuer.example")
	admin.do(201, fmt.Sprintf(`POST issuers {"name":"k8s","url":%q,"keys":%q}`, issuer.URL, issuer.Keys()))
	admin.do(201, `POST clusters {"name":"copy","node_memory":"1GiB","acl_name":"shop","snapshot_name":"shop"}`)
	theirs := `{"rules":"on","oidc":{"issuer":{"name":"k8s","url":"https://issuer.example"},"audience":"redoubt","subject":"app"}}`
	admin.putKey("/redoubt/copy/inherited", fmt.Sprintf(`{"version":1,"local":{"acl_name":"shop"},"values":{"users/theirs":%q}}`, theirs))

	admin.answers(200, "user create theirs --cluster copy --issuer k8s", `POST issuers/k8s/plan-update {"keep_keys":"7d"}`)
}
