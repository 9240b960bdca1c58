package doctor

import (
	"context"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

// examineUsers reads the cluster's managed users.
func (e *examination) examineUsers(ctx context.Context) {
	prefix := "/redoubt/" + e.target.Name + "/"
	resp, err := e.target.Etcd.Get(ctx, prefix+"users/", clientv3.WithPrefix())
	if err != nil {
		e.skip(condition.AreaNodes, fmt.Sprintf("the users: %v", err), "Run doctor again when it can read them from etcd.")
		return
	}
	keys := map[string]string{}
	for _, kv := range resp.Kvs {
		keys[strings.TrimPrefix(string(kv.Key), prefix)] = string(kv.Value)
	}
	e.found.Users = userrules.Decode(keys)
}
