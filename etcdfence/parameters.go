package etcdfence

import (
	"context"
	"encoding/json"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Parameter is a setting of the cluster, as parameters/<name> has it.
type Parameter struct {
	Value string `json:"value"` // as CONFIG SET takes it
	// Err tells why the key's value could not be read.
	Err error `json:"-"`
}

// WatchParameters calls fn with all parameters of the cluster, by name, now and after each
// change, until ctx ends. It survives etcd being away.
func (c *Cluster) WatchParameters(ctx context.Context, fn func(map[string]Parameter)) error {
	return c.watchSettings(ctx, c.folders.parameters, func(values map[string]string) {
		all := make(map[string]Parameter, len(values))
		for name, value := range values {
			all[name] = parseParameter(name, []byte(value))
		}
		fn(all)
	})
}

// Parameter reads one parameter of the cluster as it is now; its value is "" when there is none.
func (c *Cluster) Parameter(ctx context.Context, name string) (Parameter, error) {
	resp, err := c.read(ctx, clientv3.OpGet(c.folders.parameters+name))
	if err != nil {
		return Parameter{}, fmt.Errorf("read parameter %q: %w", name, err)
	}
	if kv := kvOf(resp, 0); kv != nil {
		return parseParameter(name, kv.Value), nil
	}
	return Parameter{}, nil
}

func parseParameter(name string, value []byte) (p Parameter) {
	if err := json.Unmarshal(value, &p); err != nil {
		return Parameter{Err: fmt.Errorf("value of parameter %q: %w", name, err)}
	}
	return p
}
