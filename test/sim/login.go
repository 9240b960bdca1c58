package sim

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/redoubtdb/redoubt/test/faults/workload"
	"github.com/redoubtdb/redoubt/test/sim/world"
)

// createUser stores a cluster's only user in etcd, as the control plane does. Nodes with managed users then have
// their default user turned off.
func createUser(t testing.TB, admin *world.Process) workload.Login {
	t.Helper()
	login := workload.Login{User: "app", Password: "secret"}
	value := fmt.Sprintf(`{"rules":"on #%x ~* &* +@all"}`, sha256.Sum256([]byte(login.Password)))
	if _, err := admin.Etcd.Put(t.Context(), "/redoubt/"+Cluster+"/users/"+login.User, value); err != nil {
		t.Fatalf("create the user %s: %v", login.User, err)
	}
	return login
}
