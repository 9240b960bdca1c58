package reconcile

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
)

// promotedStore has a promoted cluster with one snapshot.
type promotedStore struct{ Store }

func (promotedStore) Cluster(_ context.Context, name string) (*Cluster, error) {
	if name != "promoted" {
		return nil, nil
	}
	return &Cluster{Name: name, Spec: spec.Cluster{ACLName: "apps"}, Status: spec.ClusterStatus{Region: &spec.RegionStatus{Role: spec.RolePrimary}}}, nil
}

func (promotedStore) Snapshots(context.Context) ([]Snapshot, error) {
	return []Snapshot{{Name: "nightly", Status: spec.SnapshotStatus{ClusterName: "promoted"}}}, nil
}

// revokingHeir drops the user app right after each read.
type revokingHeir struct{ Heir }

func (r revokingHeir) While(conditions []clientv3.Cmp) Heir {
	return revokingHeir{r.Heir.While(conditions)}
}

func (r revokingHeir) Inherited(ctx context.Context, cluster string) (Inheritance, map[string]string, error) {
	h, actual, err := r.Heir.Inherited(ctx, cluster)
	next, _ := h.Without([]string{"users/app"}, 0, actual)
	return h, actual, errors.Join(err, r.SetInheritance(ctx, cluster, next))
}

func copiesInherit(t *testing.T, cli *clientv3.Client) {
	ctx, shards := t.Context(), EtcdShards{Client: cli, Fence: Fence{Key: "/absent"}}
	d := &Driver{cfg: Config{Store: promotedStore{}, Shards: shards}}
	here := Access{Users: []spec.User{{Name: "old", AccessString: "on"}}}
	there := Access{Users: []spec.User{{Name: "app", AccessString: "on"}}}
	local, actual := project(here, nil), project(there, nil)
	local[settingACL] = "apps"
	h := Inheritance{Following: true, Local: local}.next(2, local, overlay(actual, map[string]string{settingShards: "3"}))
	if err := errors.Join(shards.SetInheritance(ctx, "promoted", h), shards.Project(ctx, "promoted", actual)); err != nil {
		t.Fatal(err)
	}
	// pass checks the users that a pass publishes, and what its status lists.
	pass := func(c *Cluster, access, want Access, listed string) {
		t.Helper()
		in := observed{Input: Input{Cluster: *c, Shards: map[int]Shard{0: {}}}}
		if err := d.publish(ctx, &in, access); err != nil {
			t.Fatal(err)
		}
		if _, got, err := shards.Inherited(ctx, c.Name); err != nil || !maps.Equal(got, project(want, nil)) {
			t.Errorf("%s has %v, %v", c.Name, got, err)
		}
		var got string
		if c.Status.Region, c.Status.ObservedVersion = Decide(in.Input).Status.Region, 1; c.Status.Region != nil {
			got = strings.Join(c.Status.Region.DescribeInherited(), ", ")
		}
		if got != listed {
			t.Errorf("%s lists %q, want %q", c.Name, got, listed)
		}
	}
	restored := func(name, acl, from, snapshot string) *Cluster {
		c := &Cluster{Name: name, Spec: spec.NewCluster(name)}
		c.Spec.ACLName, c.Spec.RestoreFrom, c.Spec.SnapshotName = acl, from, snapshot
		return c
	}
	for _, c := range []*Cluster{restored("of-log", "apps", "promoted", ""), restored("of-snapshot", "apps", "", "nightly")} {
		for range 2 {
			pass(c, here, there, "users/app, users/old (removed)")
		}
		revoked := Access{Users: []spec.User{{Name: "app", AccessString: "off"}}}
		pass(c, Access{Users: slices.Concat(here.Users, revoked.Users)}, revoked, "users/old (removed)")
		pass(c, revoked, revoked, "")
	}

	// A pass that has read the inheritance before the API revoked a user must not write that user back.
	raced := restored("raced", "apps", "promoted", "")
	pass(raced, here, there, "users/app, users/old (removed)")
	racing := &Driver{cfg: Config{Shards: revokingHeir{shards}}}
	if err := racing.publish(ctx, &observed{Input: Input{Cluster: *raced}}, Access{}); !errors.Is(err, errRoleChanged) {
		t.Errorf("a pass with an outdated inheritance: %v", err)
	}
	pass(raced, Access{}, Access{}, "")

	pass(restored("other-acl", "others", "promoted", ""), here, here, "")
	pass(restored("orphan", "apps", "deleted", ""), here, here, "")

	earlier := restored("earlier", "apps", "promoted", "")
	earlier.Status.ObservedVersion = 1
	pass(earlier, here, here, "")

	drill := restored("drill", "apps", "promoted", "")
	drill.Spec.Drill = true
	pass(drill, here, there, "")
}

// snapshotsRecordInheritedParameters covers clusters whose parameters are in neither their spec nor their group.
func snapshotsRecordInheritedParameters(t *testing.T, cli *clientv3.Client) {
	shards := EtcdShards{Client: cli, Fence: Fence{Key: "/absent"}}
	if err := shards.Project(t.Context(), "heir", project(Access{}, map[string]string{spec.ModuleDialect: "valkey"})); err != nil {
		t.Fatal(err)
	}
	d := &Driver{cfg: Config{Store: emptyGroupStore{}, Shards: shards}}
	got, err := d.parametersInEffect(t.Context(), &Cluster{Name: "heir", Spec: spec.Cluster{Drill: true}})
	if err != nil || got[spec.ModuleDialect] != "valkey" {
		t.Errorf("a snapshot would record %v, %v", got, err)
	}
}

// emptyGroupStore has only parameter groups without values.
type emptyGroupStore struct{ Store }

func (emptyGroupStore) Parameters(context.Context, string) (Parameters, error) {
	return Parameters{}, nil
}
