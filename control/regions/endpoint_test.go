package regions

import (
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
)

func TestStandbyInheritsTheEndpoint(t *testing.T) {
	here := fleet.Overview{Endpoints: map[string]fleet.Endpoint{"bank": {ClusterPort: 7009}}}
	both := []string{spec.FieldEndpointPorts, spec.FieldTLSEnabled}
	plain := func(ports ...int) *fitness.Endpoint { return &fitness.Endpoint{Ports: ports} }
	for name, c := range map[string]struct {
		source  *fitness.Endpoint
		inherit []string
		port    int
		want    []int
		tls     bool
		warning string
	}{
		"free":              {plain(7001, 7002, 7003), both, 0, []int{7001, 7002, 7003}, false, ""},
		"taken":             {plain(7009, 7002), both, 0, nil, false, "port 7009 is taken by another cluster"},
		"reader port taken": {plain(7001, 7009), both, 0, []int{7001}, false, "update shop --endpoint-ports 7001,7009"},
		"the same port":     {plain(7001, 7002), both, 7001, []int{7001, 7002}, false, ""},
		"its own port":      {plain(7001, 7002), both, 7005, nil, false, "given others"},
		"its own TLS":       {plain(7001), both[:1], 0, []int{7001}, true, "--tls-enabled=false"},
		"older source":      {nil, both, 0, nil, true, "older version"},
		"repeated":          {plain(7001), nil, 0, nil, true, ""},
	} {
		was := spec.NewCluster("shop")
		was.Port, was.Inherit = c.port, c.inherit
		got := was
		warning := inheritEndpoint(&got, c.source, here)
		if !slices.Equal(got.EndpointPorts, c.want) || got.TLSEnabled != c.tls || len(got.Inherit) > 0 || len(was.CheckChange(&got)) > 0 {
			t.Errorf("%s: %+v, %v", name, got, was.CheckChange(&got))
		}
		if !strings.Contains(warning, c.warning) || c.warning == "" && warning != "" {
			t.Errorf("%s: warning %q, want %q", name, warning, c.warning)
		}
	}
}
