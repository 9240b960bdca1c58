package nodeconn

import (
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

func TestWhereANodeIs(t *testing.T) {
	nodes := []etcdfence.NodeInfo{
		{ID: "plain", Address: "10.0.0.1:6379"},
		{ID: "both", Address: "10.0.0.2:6379", TLSAddress: "10.0.0.2:6380"},
		{ID: "tls", Address: "db3:6379", TLSAddress: "db3:6379"},
	}
	for _, tt := range []struct {
		node    string
		askTLS  bool
		addr    string
		overTLS bool
	}{
		{"plain", false, "10.0.0.1:6379", false},
		{"10.0.0.1:6379", true, "10.0.0.1:6379", true},
		{"both", false, "10.0.0.2:6379", false},
		{"both", true, "10.0.0.2:6380", true},
		{"10.0.0.2:6380", false, "10.0.0.2:6380", true},
		{"tls", false, "db3:6379", true},
		{"127.0.0.1:7000", false, "127.0.0.1:7000", false}, // a tunnel, say
	} {
		a := Access{Node: tt.node, overTLS: tt.askTLS}
		if addr, overTLS, err := a.Choose(nodes); addr != tt.addr || overTLS != tt.overTLS || err != nil {
			t.Errorf("%+v: %s, %v, %v", tt, addr, overTLS, err)
		}
	}
	if _, _, err := (&Access{Node: "nobody"}).Choose(nodes); !errors.Is(err, admin.ErrNotFound) {
		t.Errorf("an unknown id: %v", err)
	}
}

func TestPasswordAtANode(t *testing.T) {
	a := Access{requirePass: "of the file"}
	if got := a.Password(); got != "of the file" {
		t.Errorf("%q", got)
	}
	t.Setenv("REDISCLI_AUTH", "of the environment")
	if got := a.Password(); got != "of the environment" {
		t.Errorf("%q", got)
	}
	a.pass = "given"
	if got := a.Password(); got != "given" {
		t.Errorf("%q", got)
	}
	t.Setenv("REDISCLI_AUTH", "")
	other := Access{requirePass: "of the default user", User: "saver"}
	if got := other.Password(); got != "" {
		t.Errorf("%q is shown for another user", got)
	}
}
