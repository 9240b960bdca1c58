package componentcmd

import (
	"context"
	"fmt"
	"strconv"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/s3segments"
)

// nodeStore is agent.Config's OpenStore. It uses the nodes' flags, because --node-config can add to the agent's own.
func nodeStore(nodeFlags map[string]any) func(context.Context, string) (*s3segments.Store, error) {
	text := func(name string) string {
		value, _ := nodeFlags[name].(string)
		return value
	}
	pathStyle, _ := strconv.ParseBool(fmt.Sprint(nodeFlags["store-path-style"])) // false if it is not set
	return func(ctx context.Context, cluster string) (*s3segments.Store, error) {
		conn := connect.Options{
			Cluster: cluster, Store: text("store"), Endpoint: text("store-endpoint"), Region: text("region"), StoreCA: text("store-ca"), PathStyle: pathStyle,
		}
		return conn.OpenStore(ctx, nil, nil)
	}
}
