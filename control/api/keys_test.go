package api_test

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestKeysOfACluster(t *testing.T) {
	const arn, rest = "arn:aws:kms:eu-central-1:111122223333:key/1", `"node_memory":"1GiB","acl_name":"open-access"`
	a := apitest.Start(t)
	c := caller{t, a, a.Tokens[wire.Operate]}
	c.do(422, `POST clusters {"name":"a","encrypt_snapshots":true,`+rest+`}`)
	c.do(422, `POST clusters {"name":"a","ca_generation":1,"tls_enabled":false,`+rest+`}`)
	c.do(201, `POST clusters {"name":"a",`+rest+`}`)
	c.do(200, `PATCH clusters/a {"version":1,"kms_key_arn":"`+arn+`","encrypt_snapshots":true,"ca_generation":2}`)
	for _, key := range []string{`""`, `null`, `"alias/a"`, `"file:key"`, `"file:/a,file:/b"`} {
		c.do(422, `PATCH clusters/a {"version":2,"encrypt_snapshots":false,"kms_key_arn":`+key+`}`)
	}
	c.do(422, `PATCH clusters/a {"version":2,"ca_generation":1}`)
	if got := c.do(200, `PUT clusters/a {"version":2,`+rest+`}`); !strings.Contains(got, `"version":2`) {
		t.Errorf("a client that knows no keys has changed them: %s", got)
	}
	if got := c.do(200, `PUT clusters/a {"version":2,"kms_key_arn":"file:/key",`+rest+`}`); !strings.Contains(got, `"file:/key","ca_generation":2`) {
		t.Errorf("another key: %s", got)
	}

	a = apitest.StartWith(t, api.Access{DefaultKMSKeyARN: arn})
	if got := (caller{t, a, a.Tokens[wire.Operate]}).do(201, `POST clusters {"name":"a","encrypt_snapshots":true,`+rest+`}`); !strings.Contains(got, arn) {
		t.Errorf("without the default key: %s", got)
	}
}
