package golden

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// endAndResume ends the log for a switchover, cancels that, and waits for the next primary.
func (l *Laptop) endAndResume() error {
	cli, err := clientv3.New(clientv3.Config{Endpoints: l.Etcd})
	if err != nil {
		return err
	}
	defer cli.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	modes := etcdfence.Modes{Shard: etcdfence.Open(cli, l.Endpoints.Cluster, 0, etcdfence.Options{})}
	await := func(what string, reached func(etcdfence.State) bool) error {
		return testenv.Await(ctx, what, func(ctx context.Context) error {
			st, err := modes.Shard.State(ctx)
			if err == nil && !reached(st) {
				err = fmt.Errorf("the shard is at %+v", st)
			}
			return err
		})
	}
	if err := modes.End(ctx, 2, "golden-region"); err != nil {
		return err
	}
	if err := await("the log has ended", func(st etcdfence.State) bool { return st.Leader != nil && st.Leader.Standby }); err != nil {
		return err
	}
	if err := modes.Resume(ctx, 3); err != nil {
		return err
	}
	return await("the log continues", func(st etcdfence.State) bool { return st.Leader != nil && st.Leader.Epoch == st.Sealed.Epoch })
}
