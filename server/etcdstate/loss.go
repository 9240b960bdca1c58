package etcdstate

import (
	"context"
	"reflect"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
)

// Loss is the state of etcd, as far as a recovery is concerned.
type Loss struct {
	Lost        bool     // no server that answers has a quorum
	Certain     bool     // the quorum cannot return, because too many voters have lost their data
	Recovering  bool     // a new etcd is waiting for FinishRecovery
	Unreachable []string // the servers that do not answer
}

// LossOf assesses a survey for which etcd has not answered.
func LossOf(s roster.Survey) Loss {
	l := Loss{Lost: true}
	l.Certain, l.Unreachable = s.QuorumIsGone()
	for _, other := range s.Statuses {
		// A report of a quorum may be seconds old, and the data is checked for each request.
		if other.Quorum && (!l.Certain || !reflect.DeepEqual(other.View.Members, s.Members)) && other.View.Generation >= s.Generation {
			return Loss{Recovering: other.View.Recovering, Unreachable: l.Unreachable}
		}
	}
	return l
}

// Assess asks etcd and the servers. Without a quorum, it asks those of the known view.
func Assess(ctx context.Context, etcd *clientv3.Client, peers peer.Client, known roster.View) Loss {
	v, err := ReadView(ctx, etcd)
	if err == nil {
		known = v
	}
	s, _ := peers.Survey(ctx, known)
	return LossIn(s, err == nil)
}

// LossIn assesses any survey. quorum says that its view has just been read from etcd.
func LossIn(s roster.Survey, quorum bool) Loss {
	// A member keeps serving from deleted files until its supervisor notices.
	if l := LossOf(s); !quorum || l.Certain {
		return l
	}
	_, unreachable := s.QuorumIsGone()
	return Loss{Recovering: s.Recovering, Unreachable: unreachable}
}
