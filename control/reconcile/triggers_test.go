package reconcile

import (
	"context"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
)

// takeQueued empties the queue.
func takeQueued(t *testing.T, d *Driver) (keys []string) {
	for d.queue.depth() > 0 {
		key, _ := d.queue.next(t.Context())
		d.queue.done(key, 0, nil)
		keys = append(keys, key)
	}
	return keys
}

// changingStore reports a change of a user right after the pass has read it.
type changingStore struct {
	Store
	d *Driver
}

func (s changingStore) Access(ctx context.Context, acl string) (Access, error) {
	defer s.d.changed("users/new")
	return s.Store.Access(ctx, acl)
}

func TestChangeTriggersTheClustersThatUseTheResource(t *testing.T) {
	withSettledShop(t, func(t *testing.T, w *world, d *Driver) {
		c, err := w.Cluster(t.Context(), "shop")
		if err != nil {
			t.Fatal(err)
		}
		acl, shop := c.Spec.ACLName, []string{keyCluster + "shop"}
		w.users["new"], w.acls[acl] = spec.User{Name: "new"}, spec.ACL{Name: acl, UserNames: []string{"new"}}
		d.cfg.Store = changingStore{d.cfg.Store, d}
		takeQueued(t, d)
		mustPass(t, d, shop[0])
		if got := takeQueued(t, d); !slices.Equal(got, shop) {
			t.Errorf("a change during the pass has queued %q", got)
		}
		for resource, want := range map[string][]string{
			"users/new": shop, "acls/" + acl: shop, keyGroup + c.Spec.ParameterGroupName: shop,
			"users/other": nil, "acls/other": nil, keyGroup + "other": nil, "": {keyList},
		} {
			d.changed(resource)
			if got := takeQueued(t, d); !slices.Equal(got, want) {
				t.Errorf("%q has queued %q, want %q", resource, got, want)
			}
		}
	})
}
