package controlcmd

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/storeaccess"
)

// storeAccessOptions are the flags that restrict each host to the objects of its clusters.
type storeAccessOptions struct{ point, role string }

func (o *storeAccessOptions) addFlags(set *pflag.FlagSet) {
	set.StringVar(&o.point, "hosts-access-point", "", "ARN of an S3 access point whose policy the control plane maintains, so that each host (named by its EC2 instance ID) can access the objects of its clusters")
	set.StringVar(&o.role, "hosts-role", "", "ARN of the hosts' IAM role, for --hosts-access-point")
}

// start keeps the access point's policy, if one is named, until stop is called.
func (o *storeAccessOptions) start(cmd *cobra.Command, store string, cli *clientv3.Client, log *slog.Logger, metrics prometheus.Registerer) (stop func(), err error) {
	if o.point == "" && o.role == "" {
		return func() {}, nil
	}
	point, err := storeaccess.ParsePoint(o.point, o.role, store)
	if err != nil {
		return nil, usage.Errorf(cmd, "--hosts-access-point and --hosts-role: %w", err)
	}
	cfg, err := awsconfig.LoadDefaultConfig(cmd.Context())
	if err != nil {
		return nil, fmt.Errorf("load AWS configuration: %w", err)
	}
	keeper := storeaccess.NewKeeper(point, fleet.Open(cli, fleet.Options{Logger: log}), cfg, log, metrics)
	ctx, cancel := context.WithCancel(cmd.Context())
	var running sync.WaitGroup
	running.Go(func() { keeper.Run(ctx) })
	return func() { cancel(); running.Wait() }, nil
}
