package api

import (
	"errors"
	"fmt"
	"net/http"
	"testing"

	"go.etcd.io/raft/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestChangeOfEtcdsLeaderIsUnavailability(t *testing.T) {
	dropped := status.Error(codes.Unknown, raft.ErrProposalDropped.Error()) // as etcd sends an error that it has no code for
	for _, c := range []struct {
		err  error
		want int
	}{
		{dropped, http.StatusServiceUnavailable},
		{fmt.Errorf("store the cluster: %w", dropped), http.StatusServiceUnavailable},
		{status.Error(codes.Unknown, "something else"), http.StatusInternalServerError},
		{errors.New("not from etcd"), http.StatusInternalServerError},
	} {
		problem, _, _ := problemOf(c.err)
		if problem.Status != c.want {
			t.Errorf("%v: got %d, want %d", c.err, problem.Status, c.want)
		}
	}
}
