package provider

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/terraform-plugin-testing/helper/resource"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
)

// arriving are hosts of which one more has registered at every second look.
type arriving struct {
	hosts
	looks atomic.Int64
}

func (a *arriving) Hosts(ctx context.Context) ([]fleet.Host, error) {
	all, err := a.hosts.Hosts(ctx)
	for i := range all {
		all[i].Started = time.Now()
	}
	return all[:min(len(all), int(a.looks.Add(1)-1)/2)], err
}

func TestApplyWhileHostsRegister(t *testing.T) {
	t.Parallel()
	a := &arriving{}
	c := startControlWith(t, a, api.Access{})
	c.steps(t,
		resource.TestStep{Config: cluster("num_replicas_per_shard = 1")},
		resource.TestStep{PreConfig: func() { a.looks.Store(4) }, Config: cluster("num_replicas_per_shard = 2")},
	)
}

func TestHostsMayHelp(t *testing.T) {
	now := time.Now()
	old, young := spec.Host{Started: now.Add(-time.Hour)}, spec.Host{Started: now.Add(-time.Second)}
	for _, c := range []struct {
		path  string
		hosts []spec.Host
		want  bool
	}{
		{"engine_version", nil, true},
		{"num_replicas_per_shard", []spec.Host{old, young}, true},
		{"num_replicas_per_shard", []spec.Host{old}, false},
		{"node_memory", []spec.Host{young}, false},
		{"acl_name", nil, false},
	} {
		if got := hostsMayHelp([]spec.Problem{{Path: c.path}}, c.hosts, now); got != c.want {
			t.Errorf("%s with %d hosts: %v", c.path, len(c.hosts), got)
		}
	}
}
