package member

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/server/home"
)

// Dial returns a client with all rights, without waiting for a connection.
func Dial(dir home.Dir, endpoints ...string) (*clientv3.Client, error) {
	files := tlsfiles.Client{CAFile: dir.Path(home.CA), CertFile: dir.Path(home.ControlCert), KeyFile: dir.Path(home.ControlCert)}
	return etcdset.New(clientv3.Config{
		Endpoints: endpoints, DialKeepAliveTime: 10 * time.Second, DialKeepAliveTimeout: 3 * time.Second, Logger: zap.NewNop(),
		DialOptions: append(etcdpick.DialOptions(), grpc.WithTransportCredentials(files.Credentials())),
	})
}

// Local is a client whose only endpoint is this machine's member.
type Local struct{ *clientv3.Client }

func (l Local) maintenance() pb.MaintenanceClient {
	return pb.NewMaintenanceClient(l.ActiveConnection())
}

// Health is the state of a working member.
type Health struct {
	ID                 uint64
	Leader, Learner    bool
	Size, InUse, Quota int64 // of its database
	Full               bool  // etcd refuses writes until its NOSPACE alarms are disarmed
}

// Health returns an error unless the member has a leader and, if it votes, serves a linearizable read.
func (l Local) Health(ctx context.Context) (Health, error) {
	s, err := l.maintenance().Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return Health{}, err
	}
	if s.Leader == 0 {
		return Health{}, errors.New("it has no leader")
	}
	if !s.IsLearner {
		if _, err := l.Get(ctx, "health"); err != nil {
			return Health{}, err
		}
	}
	return Health{
		ID: s.Header.MemberId, Leader: s.Leader == s.Header.MemberId, Learner: s.IsLearner,
		Size: s.DbSize, InUse: s.DbSizeInUse, Quota: s.DbSizeQuota,
		Full: slices.ContainsFunc(s.Errors, func(e string) bool { return strings.Contains(e, pb.AlarmType_NOSPACE.String()) }),
	}, nil
}

// IsLeader reports whether the member says that it leads. It does not ask the quorum.
func (l Local) IsLeader(ctx context.Context) bool {
	s, err := l.maintenance().Status(ctx, &pb.StatusRequest{})
	return err == nil && s.Leader == s.Header.MemberId
}

// Fragmented reports whether a defragmentation is worth its pause, which grows with the space in use. etcd reuses
// free pages, so they matter only because the quota counts them.
func (h Health) Fragmented() bool {
	return h.Size > h.Quota/2 && h.InUse < h.Size/16
}

// HasRoom reports whether the member can accept writes again after an alarm.
func (h Health) HasRoom() bool { return h.Size < h.Quota/10*9 }

// Shrink defragments the member, which serves no requests meanwhile.
func (l Local) Shrink(ctx context.Context) error {
	_, err := l.maintenance().Defragment(ctx, &pb.DefragmentRequest{})
	return err
}

// Disarm clears the NOSPACE alarms, also those of members that are gone. A member that is still full raises its own again.
func (l Local) Disarm(ctx context.Context) error {
	list, err := l.AlarmList(ctx)
	if err != nil {
		return err
	}
	for _, a := range list.Alarms {
		if a.Alarm == pb.AlarmType_NOSPACE {
			if _, err := l.AlarmDisarm(ctx, (*clientv3.AlarmMember)(a)); err != nil {
				return err
			}
		}
	}
	return nil
}
