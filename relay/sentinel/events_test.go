package sentinel

import (
	"slices"
	"testing"
)

func TestEvents(t *testing.T) {
	gone := func(nodes ...Node) View { return View{Nodes: nodes} }
	for _, tc := range []struct {
		name  string
		views []View
		want  []string // by the last view
	}{
		{"begins", []View{led(n1, n3)}, []string{"+slave slave 10.0.0.3:6379 10.0.0.3 6379 @ shop 10.0.0.1 6379"}},
		{"nothing new", []View{led(n1, n3), led(n1, n3)}, nil},
		{"nobody leads", []View{led(n1, n3), gone(n1, replica(n3))}, nil},
		{"same again", []View{led(n1, n3), gone(n1, replica(n3)), led(n1, n3)}, nil},
		{"failover", []View{led(n1, n3), gone(n1, replica(n3)), led(n3)}, []string{"+switch-master shop 10.0.0.1 6379 10.0.0.3 6379"}},
		{"hand-over", []View{led(n1, n3), led(n3, n1)}, []string{
			"+switch-master shop 10.0.0.1 6379 10.0.0.3 6379",
			"+slave slave 10.0.0.1:6379 10.0.0.1 6379 @ shop 10.0.0.3 6379",
		}},
		{"hand-over with another replica", []View{led(n1, n2, n3), led(n3, n1, n2)}, []string{
			"+switch-master shop 10.0.0.1 6379 10.0.0.3 6379",
			"+slave slave 10.0.0.1:6379 10.0.0.1 6379 @ shop 10.0.0.3 6379",
		}},
		{"replicas are told again", []View{led(n1, n3), led(n2, n3)}, []string{
			"+switch-master shop 10.0.0.1 6379 10.0.0.2 6379",
			"+slave slave 10.0.0.3:6379 10.0.0.3 6379 @ shop 10.0.0.2 6379",
			"+sentinel sentinel " + runID("shop", "n2") + " 10.0.0.2 26379 @ shop 10.0.0.2 6379",
		}},
		{"new address", []View{led(n3), led(Node{ID: "n3", Address: "10.0.0.9:6379"})}, []string{"+switch-master shop 10.0.0.3 6379 10.0.0.9 6379"}},
		{"gone for good", []View{led(n1), gone()}, []string{"+sdown master shop 10.0.0.1 6379", "+odown master shop 10.0.0.1 6379 #quorum 1/1"}},
		{"told once", []View{led(n1), gone(), gone()}, nil},
		{"and back", []View{led(n1), gone(), led(n1)}, []string{"-sdown master shop 10.0.0.1 6379", "-odown master shop 10.0.0.1 6379"}},
		{"replica goes", []View{led(n1, n3), led(n1)}, []string{"+sdown slave 10.0.0.3:6379 10.0.0.3 6379 @ shop 10.0.0.1 6379"}},
		{"another sentinel", []View{led(n1), led(n1, n2)}, []string{
			"+slave slave 10.0.0.2:6379 10.0.0.2 6379 @ shop 10.0.0.1 6379",
			"+sentinel sentinel " + runID("shop", "n2") + " 10.0.0.2 26379 @ shop 10.0.0.1 6379",
		}},
	} {
		h := history{name: "shop", self: "n1"}
		var got []string
		for _, v := range tc.views {
			got = nil
			for _, e := range h.next(v) {
				got = append(got, e.channel+" "+e.plain)
			}
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: told\n%q, not\n%q", tc.name, got, tc.want)
		}
	}
}
