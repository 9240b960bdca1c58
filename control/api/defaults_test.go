package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestDefaultsOfClusters(t *testing.T) {
	const rest = `"node_memory":"64MiB","acl_name":"open-access"}`
	a := apitest.StartWith(t, api.Access{DefaultKMSKeyARN: "file:/key", DefaultsVersion: spec.DefaultsV2})
	expect := func(want, request string) {
		t.Helper()
		parts := strings.SplitN(request, " ", 3)
		w := a.Do(t, apitest.Request{Method: parts[0], Path: "/v1/" + parts[1], Body: parts[2] + "," + rest, Token: a.Tokens[wire.Admin]})
		got := fmt.Sprint(w.Code)
		if w.Code < 300 {
			c := parsed[wire.Resource[spec.Cluster]](t, w.Body.String()).Spec
			got = fmt.Sprint(c.DefaultsVersion, c.EncryptSnapshots)
		}
		if got != want {
			t.Errorf("%s: got %s, want %s: %s", request, got, want, w.Body)
		}
	}
	expect("2 true", `POST clusters {"name":"new"`)
	expect("2 true", `POST clusters {"name":"null","encrypt_snapshots":null`)
	expect("2 false", `POST clusters {"name":"plain","encrypt_snapshots":false`)
	expect("1 false", `POST clusters {"name":"first","defaults_version":1`)
	expect("422", `POST clusters {"name":"later","defaults_version":3`)
	for source, want := range map[string]string{"new": "2 true", "plain": "2 false", "first": "1 false"} {
		caller{t, a, a.Tokens[wire.Admin]}.do(201, fmt.Sprintf(`POST snapshots {"name":%q,"cluster_name":%[1]q}`, source))
		expect(want, fmt.Sprintf(`POST clusters {"name":"%s-past","restore_from":%[1]q`, source))
		expect(want, fmt.Sprintf(`POST clusters {"name":"%s-copy","snapshot_name":%[1]q`, source))
	}
	expect("2 true", `PUT clusters/new {"version":1,"kms_key_arn":"file:/key"`)
	expect("2 true", `PATCH clusters/new {"version":1`)
	expect("2 false", `PUT clusters/new {"version":1,"kms_key_arn":"file:/key","encrypt_snapshots":false`)

	a = apitest.StartWith(t, api.Access{DefaultKMSKeyARN: "file:/key"})
	expect("0 false", `POST clusters {"name":"old"`)
	expect("2 false", `PATCH clusters/old {"version":1,"defaults_version":2`)

	a = apitest.StartWith(t, api.Access{DefaultsVersion: spec.DefaultsV2})
	expect("2 false", `POST clusters {"name":"keyless"`)
	expect("2 false", `PATCH clusters/keyless {"version":1,"description":"still"`)

	for i, c := range []struct{ version, method, fields, want string }{
		{"2", "PATCH", "", "2 true"},
		{"2", "PUT", "", "2 true"},
		{"2", "PATCH", `,"encrypt_snapshots":false`, "2 false"},
		{"1", "PATCH", "", "1 false"},
	} {
		expect(c.version+" false", fmt.Sprintf(`POST clusters {"name":"added%d","defaults_version":%s`, i, c.version))
		expect(c.want, fmt.Sprintf(`%s clusters/added%d {"version":1,"kms_key_arn":"file:/key"%s`, c.method, i, c.fields))
	}
	expect("2 false", `PATCH clusters/added2 {"version":2,"kms_key_arn":"file:/second"`)
}

func TestFoundingGivesItsDefaultsAndTheControlPlanesKey(t *testing.T) {
	a := apitest.StartWith(t, api.Access{OwnKMSKeyARN: "file:/own"})
	expect := func(want, fields string) {
		t.Helper()
		body := caller{t, a, a.Tokens[wire.Admin]}.do(201, `POST clusters {`+fields+`,"node_memory":"64MiB","acl_name":"open-access"}`)
		c := parsed[wire.Resource[spec.Cluster]](t, body).Spec
		if got := fmt.Sprintf("%d %q %t", c.DefaultsVersion, c.KMSKeyARN, c.EncryptSnapshots); got != want {
			t.Errorf("%s: got %s, want %s", fields, got, want)
		}
	}
	expect(`0 "" false`, `"name":"earlier"`)

	// A recovery writes the record under a running control plane.
	if _, err := a.Etcd.Put(t.Context(), "/redoubt-control/founding", `{"defaults_version":2}`); err != nil {
		t.Fatal(err)
	}
	expect(`2 "file:/own" true`, `"name":"new"`)
	expect(`2 "file:/other" true`, `"name":"other","kms_key_arn":"file:/other"`)
	expect(`1 "file:/own" false`, `"name":"first","defaults_version":1`)
}
