package cluster

import (
	"fmt"
	"strings"
	"testing"
)

func TestSidecarShowsEachShardAsOneOnlineNode(t *testing.T) {
	r := report(Client{Prefer: ByIP})
	for i := range r.View.Shards {
		r.View.Shards[i].ID = fmt.Sprint("s", r.View.Shards[i].Number)
	}
	r.View = Ports{Host: "app", Base: 7000, TLS: true}.View(r.View, 2)
	for _, c := range [][2]string{
		{flat(r.Slots), "*3 *3 :0 :4 *4 app :7000 s0 *0 *3 :5 :5 *4 app :7002 s2 *0 *3 :6 :16383 *4 app :7000 s0 *0"},
		{r.Nodes(), `s0 app:7000@7000 master - 0 0 1 connected 0-4 6-16383
s2 app:7002@7002 myself,master - 0 0 3 connected 5
s3 app:7003@7003 master - 0 0 4 connected
`},
		{flat(r.Shards), "nodes *1 *16 id s2 port :7002 tls-port :7002 ip app endpoint app role master replication-offset :0 health online"},
		{r.Info(2), "cluster_slots_ok:16384"},
	} {
		if !strings.Contains(c[0], c[1]) {
			t.Errorf("got %s, want %s", c[0], c[1])
		}
	}
}

func TestPortsCheck(t *testing.T) {
	for p, valid := range map[Ports]bool{
		{Host: "::1", Base: 1}: true, {Host: "app.local", Base: 65535}: true,
		{Base: 1}: false, {Host: "a\r\nb", Base: 1}: false, {Host: "a b", Base: 1}: false, {Host: strings.Repeat("a", 254), Base: 1}: false,
		{Host: "a"}: false, {Host: "a", Base: 65536}: false,
	} {
		if err := p.Check(); (err == nil) != valid {
			t.Errorf("%+v: %v", p, err)
		}
	}
}
